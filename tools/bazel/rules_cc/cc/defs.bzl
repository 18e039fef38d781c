"""Forwards the names of rules_cc to the native rules of Bazel 4.

Debian's rules_cc package does not load with Debian's Bazel. BUILD files load
this file with the usual label, so only this file changes when a newer pair is
used. It also adds the precompiled header of the layer (pch/) to compiled
targets, which halves the build time. Files still include everything they need.
A target with the tag no-pch is built without it.

The sources of a target are compiled in units of several files, because a single
file spends most of its time on headers and templates that its neighbours need
as well. Names in unnamed namespaces must therefore differ within a folder.
"""

# The repository of Barnabas. repositories.bzl replaces it in other workspaces,
# whose own targets get neither precompiled headers nor units.
_PROJECT = "@"

# Layers whose precompiled header contains no messages and no gRPC.
_PLAIN = ("storage", "proto/types", "tests/storage", "tests/support", "tests/proto", "tests/golden")

GENERATED_MESSAGES = [
    _PROJECT + "//proto/%s:all_messages" % package
    for package in ("barnabas/internal/v1", "barnabas/v1", "google/rpc")
]

# Optimising the code of a test takes longer than running it. The exceptions are
# targets with the tag "optimised", and the libraries and programs of the folders
# in _COMPUTING.
TEST_OPTIONS = ["-O0", "-U_FORTIFY_SOURCE"]
_COMPUTING = ("tests/bench", "tests/bugs", "tests/sanitize", "tests/sim", "tests/storage", "tests/support")

# With the address sanitizer, only the layers in _PLAIN are optimised. They
# contain the loops over bytes and records.
PLAIN_OPTIONS = select({
    "@rules_cc//cc/pch:sanitized": ["-O1"],
    "//conditions:default": [],
})

# With -c opt, Bazel compiles a source with and without -fPIC, but a precompiled
# header fits only one of the two.
PIC_OPTIONS = select({
    "@rules_cc//cc/pch:optimised": ["-fPIC"],
    "@rules_cc//cc/pch:optimised_without_pic": [],
    "//conditions:default": [],
})

# Warnings are errors only with Clang 14, which checks each change. Newer versions
# warn about each field that a designated initializer omits. With -Xclang, these
# options override those of .bazelrc, which come later.
_LENIENT = ["-Xclang", "-Wno-error", "-Xclang", "-Wno-missing-field-initializers"]

CLANG_OPTIONS = select({
    "@barnabas_clang//:14": [],
    "@barnabas_clang//:15_to_17": _LENIENT,
    # Clang 18 mangles some templates differently from GCC, which has compiled the
    # libraries. The linker would not find absl::Cord(std::string&&).
    "@barnabas_clang//:18_or_later": _LENIENT + ["-fclang-abi-compat=17"],
})

# Bazel links with gold, which newer systems lack. It would then use GNU ld, which
# is slower and has no --icf.
_LINKER_OPTIONS = select({
    "@barnabas_clang//:14": [],
    "//conditions:default": ["-fuse-ld=lld"],
})

# With more files in a unit, a change of one file takes too long to compile.
_FILES_PER_UNIT = 24

# The files of these packages take longer than others.
_FILES_PER_SLOW_UNIT = 8
_SLOW = (
    "broker",
    "broker/group",
    "broker/kafka/api",
    "broker/routing",
    "broker/service",
    "controller/service",
    "tools/cli/frame",
)

# Errors, log lines and debuggers name the original files.
_CONCATENATE = """awk 'FNR == 1 {printf "#line 1 %c%s%c", 34, FILENAME, 34; print ""} 1' $(SRCS)"""

# With --config=bugs, this program inserts the bugs of its table into each unit.
_INSERT_BUGS = _PROJECT + "//tests/bugs:insert.py"
_BUGS = _PROJECT + "//tests/bugs:table"

def _is_below(package, folders):
    for folder in folders:
        if package == folder or package.startswith(folder + "/"):
            return True
    return False

def _with_header(attributes, suffix = ""):
    """Adds the precompiled header of the package's layer to the attributes."""
    if not attributes.get("srcs") or "no-pch" in attributes.get("tags", []):
        return attributes
    package = native.package_name()
    name = "rpc"
    if _is_below(package, _PLAIN):
        name = "plain"
    elif _is_below(package, ["proto"]) and not attributes["name"].endswith("_grpc"):
        name = "protobuf"
    name += suffix
    if suffix:
        attributes["copts"] = TEST_OPTIONS + attributes.get("copts", [])
    elif name == "plain":
        attributes["copts"] = PLAIN_OPTIONS + attributes.get("copts", [])
    header = "$(BINDIR)/external/rules_cc/cc/pch/%s.h" % name

    # Bazel compiles again only for the files that Clang reports. Clang leaves
    # out the precompiled header and the generated headers in it.
    attributes["copts"] = ["-include", header, "-Xclang", "-fdepfile-entry=%s.pch" % header] + PIC_OPTIONS + attributes.get("copts", [])
    attributes["deps"] = attributes.get("deps", []) + ["@rules_cc//cc/pch:" + name]
    return attributes

def _in_units(attributes):
    """Replaces the .cc files in the attributes by their concatenations."""
    if type(attributes.get("srcs")) != "list":
        return attributes
    files = [each for each in attributes["srcs"] if each.endswith(".cc")]

    # A single source needs a unit only if tests/bugs has a bug for it.
    if len(files) < 2 and "unit" not in attributes.get("tags", []):
        return attributes
    sources = [each for each in attributes["srcs"] if each not in files]
    per_unit = _FILES_PER_SLOW_UNIT if native.package_name() in _SLOW else _FILES_PER_UNIT
    count = (len(files) - 1) // per_unit + 1
    for i in range(count):
        unit = "%s_unit%d" % (attributes["name"], i)
        native.genrule(
            name = unit,
            srcs = files[i * len(files) // count:(i + 1) * len(files) // count],
            tools = select({
                "@rules_cc//cc:with_bugs": [_BUGS, _INSERT_BUGS],
                "//conditions:default": [],
            }),
            outs = [unit + ".cc"],
            cmd = _CONCATENATE + select({
                "@rules_cc//cc:with_bugs": " | /usr/bin/python3 -B $(location %s) > $@" % _INSERT_BUGS,
                "//conditions:default": " > $@",
            }),
            tags = ["manual"],
            visibility = ["//visibility:private"],
        )
        sources.append(unit + ".cc")
    attributes["srcs"] = sources
    return attributes

def _adapted(attributes, is_test = False):
    if native.repository_name() != _PROJECT:
        return attributes
    attributes["copts"] = CLANG_OPTIONS + attributes.get("copts", [])
    package = native.package_name()
    is_test_code = is_test or (_is_below(package, ["tests"]) and not _is_below(package, _COMPUTING))
    suffix = "_test" if is_test_code and "optimised" not in attributes.get("tags", []) else ""
    return _with_header(_in_units(attributes), suffix)

def _with_linker(attributes):
    if native.repository_name() == _PROJECT:
        attributes["linkopts"] = _LINKER_OPTIONS + attributes.get("linkopts", [])
    return attributes

def cc_library(**kwargs):
    native.cc_library(**_adapted(kwargs))

def cc_binary(**kwargs):
    native.cc_binary(**_with_linker(_adapted(kwargs)))

def cc_test(**kwargs):
    native.cc_test(**_with_linker(_adapted(kwargs, is_test = True)))

cc_import = native.cc_import
cc_toolchain = native.cc_toolchain
cc_toolchain_suite = native.cc_toolchain_suite
