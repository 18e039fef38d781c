"""Compiles several sources as one unit, with a precompiled header.

A single source spends most of its time on headers and templates that its
neighbours need as well. Each file still includes everything that it needs.
"""

load(":options.bzl", "CLANG_OPTIONS", "IGNORELIST_OPTIONS", "level_options")

# The repository of Barnabas. repositories.bzl replaces it in other workspaces,
# whose own targets get neither precompiled headers nor units.
PROJECT = "@"

# The precompiled header of these folders contains no messages and no gRPC.
_PLAIN = ("storage", "proto/types", "tests/storage", "tests/support", "tests/proto", "tests/golden")

# With --config=bugs, this program inserts the bugs of its table into each unit.
_INSERT_BUGS = PROJECT + "//tests/bugs:insert.py"
_BUGS = PROJECT + "//tests/bugs:table"
_CONCATENATE = "@rules_cc//cc:concatenate.awk"

def is_below(package, folders):
    return any([(package + "/").startswith(folder + "/") for folder in folders])

def _layer(targets):
    """Returns the smallest precompiled header that serves all these targets."""
    if all([is_below(each.partition(":")[0], _PLAIN) for each in targets]):
        return "plain"
    return "protobuf" if all([each.endswith("_proto") for each in targets]) else "rpc"

def concatenation(name, srcs, separate_tests = False, testonly = None):
    """Writes the sources into one file.

    Args:
      name: the target that compiles the file.
      srcs: the sources.
      separate_tests: whether each _test.cc gets its own unnamed namespace.
      testonly: as for genrule.

    Returns:
      The name of the file.
    """
    native.genrule(
        name = name + "_unit",
        testonly = testonly,
        srcs = srcs,
        tools = [_CONCATENATE] + select({
            "@rules_cc//cc:with_bugs": [_BUGS, _INSERT_BUGS],
            "//conditions:default": [],
        }),
        outs = [name + "_unit.cc"],
        cmd = "awk -v separate_tests=%d -f $(location %s) $(SRCS)" % (int(separate_tests), _CONCATENATE) + select({
            "@rules_cc//cc:with_bugs": " | /usr/bin/python3 -B $(location %s) > $@" % _INSERT_BUGS,
            "//conditions:default": " > $@",
        }),
        tags = ["manual"],
        visibility = ["//visibility:private"],
    )
    return name + "_unit.cc"

def with_options(attributes, targets, level):
    """Adds the options of the level and, without the tag no-pch, a precompiled header.

    Args:
      attributes: the attributes of a C++ rule.
      targets: the targets whose sources the rule compiles, as in table.bzl.
      level: a level of options.bzl.

    Returns:
      The new attributes.
    """
    is_generated = all([each.endswith(("_proto", "_grpc")) for each in targets])
    copts = CLANG_OPTIONS + (["-w"] if is_generated else []) + attributes.get("copts", [])
    if not attributes.get("srcs") or "no-pch" in attributes.get("tags", []):
        return dict(attributes, copts = copts)
    layer = _layer(targets)
    header = "$(BINDIR)/external/rules_cc/cc/pch/%s_%s.h" % (layer, level)

    # Bazel compiles again only for the files that Clang reports. Clang leaves
    # out the precompiled header and the generated headers in it.
    include = ["-include", header, "-Xclang", "-fdepfile-entry=%s.pch" % header]
    return dict(
        attributes,
        copts = include + level_options(layer, level) + IGNORELIST_OPTIONS + copts,
        deps = attributes.get("deps", []) + ["@rules_cc//cc/pch:%s_%s" % (layer, level), "@rules_cc//cc/pch:ignorelists"],
    )
