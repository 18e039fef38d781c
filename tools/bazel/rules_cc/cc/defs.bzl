"""Provides the names of rules_cc with the native rules of Bazel 4.

Debian's rules_cc package does not load with Debian's Bazel. BUILD files load
this file with the usual label, so they need no change when a newer pair is used.

A target that table.bzl lists is compiled in its bundle. The sources of each other
target form one unit.
"""

load(":bundles.bzl", "is_member", "member_library", "member_test")
load(":objects.bzl", "first_objects")
load(":options.bzl", "LINKER_OPTIONS")
load(":units.bzl", "PROJECT", "concatenation", "is_below", "with_options")

# Test code is not optimised. The exceptions are targets with the tag "optimised",
# and the libraries and programs of these folders.
_COMPUTING = ("tests/bench", "tests/bugs", "tests/sanitize", "tests/sim", "tests/storage", "tests/support")

def _level(attributes, is_test = False):
    package = native.package_name()
    is_test_code = is_test or (is_below(package, ["tests"]) and not is_below(package, _COMPUTING))
    if is_test_code and "optimised" not in attributes.get("tags", []):
        return "test"

    # With -O2, the simulators take longer to compile than their tests take to run.
    return "small" if package == "tests/sim" else "fast"

def _as_unit(attributes, is_test = False):
    name = attributes["name"]
    srcs = attributes.get("srcs", [])
    files = [each for each in srcs if each.endswith(".cc")]
    if len(files) > 1:
        attributes["srcs"] = [each for each in srcs if each not in files] + [concatenation(name, files)]
    return with_options(attributes, [native.package_name() + ":" + name], _level(attributes, is_test))

def _as_program(attributes, is_test = False):
    attributes = _as_unit(attributes, is_test)
    attributes["linkopts"] = LINKER_OPTIONS + attributes.get("linkopts", [])
    if _level(attributes, is_test) != "test":
        testonly = is_test or attributes.get("testonly")
        attributes["srcs"] = attributes.get("srcs", []) + first_objects(attributes["name"], attributes.get("deps", []), ["fast"], testonly)
    return attributes

def _is_ours():
    return native.repository_name() == PROJECT

def cc_library(**kwargs):
    if _is_ours() and is_member(kwargs["name"]):
        member_library(**kwargs)
    else:
        native.cc_library(**(_as_unit(kwargs) if _is_ours() else kwargs))

def cc_binary(**kwargs):
    native.cc_binary(**(_as_program(kwargs) if _is_ours() else kwargs))

def cc_test(**kwargs):
    if _is_ours() and is_member(kwargs["name"]):
        member_test(**kwargs)
    else:
        native.cc_test(**(_as_program(kwargs, is_test = True) if _is_ours() else kwargs))

cc_import = native.cc_import
cc_toolchain = native.cc_toolchain
cc_toolchain_suite = native.cc_toolchain_suite
