"""The rule barnabas_test, which runs another test under `barnabas dev run`.

This file loads nothing, and uses only names that Bazel 4 to 9 all define.
"""

_InvocationInfo = provider(
    doc = "What Bazel would pass to a test if it ran the test directly.",
    fields = ["args", "env", "env_inherit"],
)

# The function that lists all paths, for each function of `args` and `env`. In
# these attributes, $(location) is a path in the runfiles.
_PATH_FUNCTIONS = {
    "execpath": "execpaths",
    "location": "rootpaths",
    "rlocationpath": "rlocationpaths",
    "rootpath": "rootpaths",
}

_SCRIPT = """#!/bin/sh
if [ ! -x {folder}/barnabas ]; then
  echo "The runfiles lack the program barnabas. If the tarball is unpacked in" \\
    "/tmp, which the sandbox hides, move it to another folder." >&2
  exit 1
fi
PATH="$PWD"/{folder}${{PATH:+:$PATH}}
export PATH
exec "$PWD"/{folder}/barnabas dev run {flags} -- {command} "$@"
"""

def _expand_call(ctx, call, targets):
    """Expands $(call) if it names a label. Keeps a Make variable."""
    function, _, label = call.partition(" ")
    plural = _PATH_FUNCTIONS.get(function.rstrip("s"))
    if not plural:
        return "$(%s)" % call
    paths = ctx.expand_location("$(%s %s)" % (plural, label), targets)
    if function.endswith("s"):
        return paths

    # A program may have several files, of which Bazel means the executable.
    # expand_location refuses such a label in the singular.
    programs = [target[DefaultInfo].files_to_run.executable for target in targets]
    for path in ctx.tokenize(paths):
        for program in programs:
            if program and not program.is_source and " " not in path:
                if ("/" + path).endswith("/" + program.short_path.replace("../", "")):
                    return path
    return ctx.expand_location("$(%s %s)" % (plural[:-1], label), targets)

def _expand(ctx, attribute, text):
    """Expands labels and Make variables as the rule of the wrapped test does."""
    targets = {}
    for name in ["srcs", "deps", "data"]:
        for target in getattr(ctx.rule.attr, name, []):
            targets[target.label] = target
    variables = {}
    for toolchain in getattr(ctx.rule.attr, "toolchains", []):
        if platform_common.TemplateVariableInfo in toolchain:
            variables.update(toolchain[platform_common.TemplateVariableInfo].variables)

    parts = []
    for part in text.split("$$"):
        pieces = part.split("$(")
        expanded = pieces[0]
        for piece in pieces[1:]:
            call, _, rest = piece.partition(")")
            expanded += _expand_call(ctx, call, targets.values()) + rest

        # Some rules permit a single "$" in `env`.
        if "$(" in expanded:
            expanded = ctx.expand_make_variables(attribute, expanded, variables)
        parts.append(expanded)
    return "$".join(parts)

def _invocation_impl(_target, ctx):
    attributes = ctx.rule.attr
    return [_InvocationInfo(
        args = [
            word
            for text in getattr(attributes, "args", [])
            for word in ctx.tokenize(_expand(ctx, "args", text))
        ],
        env = {
            name: _expand(ctx, "env", text)
            for name, text in getattr(attributes, "env", {}).items()
        },
        env_inherit = getattr(attributes, "env_inherit", []),
    )]

# No provider contains the `args` of a test, so an aspect reads the attributes.
_invocation = aspect(implementation = _invocation_impl)

def _quote(words):
    return " ".join(["'%s'" % word.replace("'", "'\\''") for word in words])

def _barnabas_test_impl(ctx):
    invocation = ctx.attr.test[_InvocationInfo]
    script = ctx.actions.declare_file(ctx.label.name)
    ctx.actions.write(script, is_executable = True, content = _SCRIPT.format(
        folder = _quote([ctx.file._barnabas.short_path.rpartition("/")[0]]),
        flags = _quote(ctx.attr.flags),
        command = _quote(["./" + ctx.executable.test.short_path] + invocation.args),
    ))
    runfiles = ctx.runfiles(ctx.files._programs + [ctx.executable.test])
    runfiles = runfiles.merge(ctx.attr.test[DefaultInfo].default_runfiles)

    env = dict(invocation.env)
    env.update(ctx.attr.env)

    # Bazel 4 has neither `env_inherit` nor the second parameter.
    inherited = [invocation.env_inherit] if invocation.env_inherit else []
    return [
        DefaultInfo(executable = script, runfiles = runfiles),
        testing.TestEnvironment(env, *inherited),
    ]

barnabas_test = rule(
    doc = """Runs a test with a cluster of its own.

The test finds the addresses in BARNABAS_BOOTSTRAP and KAFKA_BOOTSTRAP_SERVERS,
and the program `barnabas` in PATH. It keeps its runfiles, `args` and `env`.
""",
    implementation = _barnabas_test_impl,
    test = True,
    attrs = {
        "env": attr.string_dict(
            doc = "Further variables for the test. The values are not expanded.",
        ),
        "flags": attr.string_list(
            doc = "Flags of `barnabas dev run`, such as `--brokers=3`.",
        ),
        "test": attr.label(
            doc = "A program, or a test with the tag `manual`.",
            aspects = [_invocation],
            cfg = "target",
            executable = True,
            mandatory = True,
        ),
        "_barnabas": attr.label(
            allow_single_file = True,
            default = Label("//:bin/barnabas"),
        ),
        "_programs": attr.label(default = Label("//:programs")),
    },
)
