"""Builds campaign_runner with a bug inserted into one source file of the storage.

The rule copies the source, replaces one passage and links the copy before the
library that it comes from, so the linker uses the copy. The storage code itself
needs no switch for this. Optimised builds may inline the original instead.
"""

load("@rules_cc//cc:defs.bzl", "cc_binary")

def _broken_copy_impl(ctx):
    ctx.actions.expand_template(
        template = ctx.file.source,
        output = ctx.outputs.out,
        substitutions = {ctx.attr.find: ctx.attr.put},
    )

_broken_copy = rule(
    implementation = _broken_copy_impl,
    attrs = {
        "find": attr.string(mandatory = True),
        "out": attr.output(mandatory = True),
        "put": attr.string(),
        "source": attr.label(allow_single_file = True, mandatory = True),
    },
)

def storage_bug(name, source, find, put = ""):
    """Declares one bug.

    Args:
      name: describes the bug.
      source: the file of //storage/log that gets the bug.
      find: the passage to replace; mutation_test fails if it no longer exists.
      put: the replacement.
    """
    _broken_copy(
        name = name + "_source",
        testonly = True,
        tags = ["manual"],
        source = "//storage/log:" + source,
        find = find,
        put = put,
        out = name + ".cc",
    )
    cc_binary(
        name = name,
        testonly = True,
        tags = ["manual"],
        srcs = [name + ".cc"],
        # A cut passage may leave a name unused.
        copts = ["-w"],
        # The library has the original in one object with other files.
        linkopts = ["-Wl,--allow-multiple-definition"],
        linkstatic = True,
        deps = [
            ":campaign_runner",
            "//storage/log",
        ],
    )
