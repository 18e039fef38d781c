"""A test whose program is always built with -c opt.

Simulations need much processor time: without optimisation, a seed takes several
times as long. With --config=opt, which tools/test uses, they share their
libraries with all other tests.
"""

def _optimise_impl(_settings, _attr):
    return {"//command_line_option:compilation_mode": "opt"}

_optimise = transition(
    implementation = _optimise_impl,
    inputs = [],
    outputs = ["//command_line_option:compilation_mode"],
)

def _optimised_test_impl(ctx):
    # A list, because a transition may have several results.
    program = ctx.attr.program[0][DefaultInfo]
    script = ctx.actions.declare_file(ctx.label.name)
    ctx.actions.write(
        output = script,
        content = "#!/usr/bin/env bash\nexec %s %s\n" % (
            program.files_to_run.executable.short_path,
            " ".join(ctx.attr.words),
        ),
        is_executable = True,
    )
    return [DefaultInfo(
        executable = script,
        runfiles = ctx.runfiles(
            files = [program.files_to_run.executable],
        ).merge(program.default_runfiles),
    )]

optimised_test = rule(
    implementation = _optimised_test_impl,
    doc = "Runs `program`, a cc_binary, built with -c opt, with `words`.",
    attrs = {
        "program": attr.label(mandatory = True, cfg = _optimise),
        "words": attr.string_list(doc = "The arguments; the shell expands them."),
        "_allowlist_function_transition": attr.label(
            default = "@bazel_tools//tools/allowlists/function_transition_allowlist",
        ),
    },
    test = True,
)
