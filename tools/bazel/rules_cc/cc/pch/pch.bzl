"""A header that is parsed once for all files that begin with it.

Parsing the libraries' headers is most of what a compilation costs. With
`-include x.h`, Clang reads `x.h.pch` instead of `x.h`. A precompiled header
refers to its source by absolute path, which differs from sandbox to sandbox.
Therefore Clang gets the source on standard input, and stores it in the result.
The source contains the text of generated headers instead of their paths.
"""

load("@bazel_tools//tools/build_defs/cc:action_names.bzl", "CPP_COMPILE_ACTION_NAME")
load("@bazel_tools//tools/cpp:toolchain_utils.bzl", "find_cpp_toolchain")

# Prints the headers in its arguments, each once, and in place of its first
# #include. The line markers name the header and make it a system header.
_EXPAND = r"""
function expand(name,  line, number, parts) {
  if (done[name]++) return
  print "# 1 \"" name "\" 3"
  while ((getline line < path[name]) > 0) {
    number++
    split(line, parts, "\"")
    if (line ~ /^#include "/ && parts[2] in path) {
      expand(parts[2])
      print "# " number + 1 " \"" name "\" 3"
    } else {
      print (line ~ /^#pragma GCC system_header/ ? "" : line)
    }
  }
}
BEGIN {
  for (i = 1; i < ARGC; i++) {
    names[i] = ARGV[i]
    sub(".*/proto/", "", names[i])
    path[names[i]] = ARGV[i]
  }
  for (i = 1; i < ARGC; i++) expand(names[i])
}
"""

# Clang stores the working directory in the result. With this PWD, equal inputs
# give equal bytes in every sandbox. The versions of the packages are comments in
# the source, so that an upgrade changes the result and all that depends on it.
_COMPILE = """set -o pipefail
awk '%s' %s | cat <(sed 's,^,// ,' %s) %s - | PWD=/proc/self/cwd %s "$@"
"""

def _precompiled_header_impl(ctx):
    toolchain = find_cpp_toolchain(ctx)
    features = cc_common.configure_features(
        ctx = ctx,
        cc_toolchain = toolchain,
        requested_features = ctx.features,
        unsupported_features = ctx.disabled_features,
    )
    header = ctx.actions.declare_file(ctx.label.name + ".h")
    ctx.actions.write(header, "".join(["#include <%s>\n" % each for each in ctx.attr.headers]))
    compiled = ctx.actions.declare_file(ctx.label.name + ".h.pch")
    variables = cc_common.create_compile_variables(
        cc_toolchain = toolchain,
        feature_configuration = features,
        source_file = "-",
        output_file = compiled.path,
        user_compile_flags = ctx.fragments.cpp.copts + ctx.fragments.cpp.cxxopts + [
            "-xc++-header",
            "-fpch-instantiate-templates",
        ] + ctx.attr.copts,
        # What Bazel compiles everything with.
        use_pic = ctx.var["COMPILATION_MODE"] != "opt",
    )
    generated = [each for each in ctx.files.messages if each.extension == "h"]
    ctx.actions.run_shell(
        command = _COMPILE % (
            _EXPAND,
            " ".join([each.path for each in generated]),
            ctx.file._installed.path,
            header.path,
            cc_common.get_tool_for_action(
                feature_configuration = features,
                action_name = CPP_COMPILE_ACTION_NAME,
            ),
        ),
        arguments = cc_common.get_memory_inefficient_command_line(
            feature_configuration = features,
            action_name = CPP_COMPILE_ACTION_NAME,
            variables = variables,
        ),
        env = cc_common.get_environment_variables(
            feature_configuration = features,
            action_name = CPP_COMPILE_ACTION_NAME,
            variables = variables,
        ),
        inputs = depset([header, ctx.file._installed] + generated, transitive = [toolchain.all_files]),
        outputs = [compiled],
        mnemonic = "PrecompileHeader",
        progress_message = "Precompiling " + ctx.label.name + ".h",
    )
    return [
        DefaultInfo(files = depset([header, compiled])),
        CcInfo(compilation_context = cc_common.create_compilation_context(
            headers = depset([header, compiled]),
        )),
    ]

precompiled_header = rule(
    implementation = _precompiled_header_impl,
    attrs = {
        "copts": attr.string_list(),
        "headers": attr.string_list(mandatory = True),
        "messages": attr.label_list(doc = "The outputs of protoc."),
        "_installed": attr.label(
            allow_single_file = True,
            default = ":installed_headers",
        ),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
    toolchains = ["@bazel_tools//tools/cpp:toolchain_type"],
    incompatible_use_toolchain_transition = True,
)
