"""Declares the bundles and test programs of table.bzl, and their members.

A member `x` keeps its label, its visibility and its dependencies, but compiles
nothing. It offers `x_headers` and a list of sources to //tools/bazel/bundles,
and depends on the result.
"""

load(":objects.bzl", "bundled_library", "first_objects", "merged_library")
load(":options.bzl", "LINKER_OPTIONS")
load(":table.bzl", "BUNDLES", "TEST_PROGRAMS")
load(":units.bzl", "concatenation", "with_options")

_FOLDER = "tools/bazel/bundles"
_TABLE = "tools/bazel/rules_cc/cc/table.bzl"
_PRIVATE = {"tags": ["manual"], "visibility": ["//%s:__pkg__" % _FOLDER]}
_GTEST_MAIN = "@com_google_googletest//:gtest_main"

def _target(member):
    """Returns "package:name" for a target, or for the folder of a source."""
    if member.endswith(".cc"):
        member = member.rpartition("/")[0]
    return member if ":" in member else member + ":" + member.rpartition("/")[2]

def _unit_name(bundle, index):
    return "%s_%d_%s" % (bundle, index, BUNDLES[bundle][index].level)

def _index():
    """Returns the bundle of each target, and the unit of each member."""
    bundle_of, unit_of = {}, {}
    units = [(name, _unit_name(name, i), unit.members) for name in BUNDLES for i, unit in enumerate(BUNDLES[name])]
    for bundle, unit, members in units + [(name, name, tests) for name, tests in TEST_PROGRAMS.items()]:
        for member in members:
            key = member if member.endswith(".cc") else _target(member)
            if key in unit_of or bundle_of.setdefault(_target(member), bundle) != bundle:
                fail("%s has two places in %s; list it once, in the bundle of its folder" % (member, _TABLE))
            unit_of[key] = unit
    for target in bundle_of:
        if target not in unit_of:
            fail("%s lists sources of %s; also list the folder in that bundle" % (_TABLE, target))
    return bundle_of, unit_of

_BUNDLE_OF, _UNIT_OF = _index()

def _absolute(label):
    return _target(label.lstrip("/")) if "//" in label else native.package_name() + ":" + label.lstrip(":")

def is_member(name):
    return _absolute(name) in _BUNDLE_OF

def _offer(name, srcs, deps, attributes):
    """Declares the targets through which a bundle reads its member."""
    package = native.package_name()
    target = _absolute(name)
    for option in ("alwayslink", "copts", "defines", "linkstatic", "local_defines"):
        if option in attributes:
            fail("a bundle cannot apply the %s of %s; remove the target from %s" % (option, target, _TABLE))
    for member in _UNIT_OF:
        if member.endswith(".cc") and _target(member) == target and member[len(package) + 1:] not in srcs:
            fail("%s is no source of %s; correct %s" % (member, target, _TABLE))

    sources = {_UNIT_OF[target]: []}
    for file in srcs:
        if file.endswith(".cc"):
            sources.setdefault(_UNIT_OF.get(package + "/" + file, _UNIT_OF[target]), []).append(file)
    for unit, files in sources.items():
        native.filegroup(name = "%s_in_%s" % (name, unit), srcs = files, **_PRIVATE)

    bundle = _BUNDLE_OF[target]
    native.cc_library(
        name = name + "_headers",
        testonly = package.startswith("tests/"),
        srcs = [file for file in srcs if not file.endswith(".cc")],
        deps = ["//%s_headers" % _absolute(dep) if _BUNDLE_OF.get(_absolute(dep)) == bundle else dep for dep in deps],
        tags = ["manual"],
        visibility = _PRIVATE["visibility"] + ["//%s:%s_members" % (_FOLDER, bundle)],
        **{key: attributes.pop(key) for key in ("hdrs", "linkopts", "strip_include_prefix") if key in attributes}
    )
    return bundle

def member_library(name, srcs = [], deps = [], **attributes):
    """Declares a cc_library whose sources a bundle compiles."""
    bundle = _offer(name, srcs, deps, attributes)
    bundled_library(name = name, bundle = "//%s:%s" % (_FOLDER, bundle), deps = [name + "_headers"] + deps, **attributes)

def member_test(name, srcs, deps, data = [], **attributes):
    """Declares a test that runs the cases of its sources in a shared program.

    Args:
      name: as for cc_test.
      srcs: as for cc_test.
      deps: as for cc_test.
      data: as for cc_test.
      **attributes: the attributes that all tests have.
    """
    package = native.package_name()
    if _GTEST_MAIN not in deps:
        fail("%s:%s has its own main function; remove it from %s" % (package, name, _TABLE))
    program = _offer(name, srcs, [dep for dep in deps if dep != _GTEST_MAIN], attributes)
    script = [
        "#!/bin/sh",
        "export BARNABAS_TEST_SOURCES=" + ",".join([package + "/" + file for file in srcs]),
        'exec "$$(dirname "$$0")/%s%s/%s" "$$@"' % ("../" * len(package.split("/")), _FOLDER, program),
    ]
    native.genrule(
        name = name + "_script",
        outs = [name + "_script.sh"],
        cmd = "printf '%s\\n' '" + "' '".join(script) + "' > $@",
        **_PRIVATE
    )
    native.sh_test(name = name, srcs = [name + "_script.sh"], data = data + ["//%s:%s" % (_FOLDER, program)], **attributes)

def _unit(name, members, level, testonly):
    """Returns the attributes of the rule that compiles a unit."""
    targets = depset([_target(member) for member in members]).to_list()
    sources = ["//%s_in_%s" % (target, name) for target in targets]
    return with_options({
        "deps": ["//%s_headers" % target for target in targets],
        "name": name,
        "srcs": [concatenation(name, sources, separate_tests = level == "test", testonly = testonly)],
        "tags": ["manual"],
        "testonly": testonly,
    }, targets, level)

# buildifier: disable=unnamed-macro
def declare_bundles():
    """Declares all bundles and test programs, for //tools/bazel/bundles."""
    for name in BUNDLES.keys() + TEST_PROGRAMS.keys():
        targets = [target for target, bundle in _BUNDLE_OF.items() if bundle == name]
        native.package_group(name = name + "_members", packages = ["//" + target.partition(":")[0] for target in targets])
        visibility = [":%s_members" % name]
        if name in TEST_PROGRAMS:
            attributes = _unit(name, targets, "test", testonly = True)
            cases = name + "_cases"
            native.cc_library(**dict(attributes, name = cases, alwayslink = True, linkstatic = True))
            native.cc_binary(
                name = name,
                testonly = True,
                srcs = first_objects(name, [cases], ["fast", "small"], testonly = True),
                linkopts = LINKER_OPTIONS,
                linkstatic = False,
                tags = ["manual"],
                visibility = visibility,
                deps = [cases, "//tests/support:shared_main"],
            )
            continue
        testonly = targets[0].startswith("tests/")
        units = {_unit_name(name, i): unit for i, unit in enumerate(BUNDLES[name])}
        for unit_name, unit in units.items():
            native.cc_library(**_unit(unit_name, unit.members, unit.level, testonly))
        merged_library(
            name = name,
            testonly = testonly,
            units = units.keys(),
            deps = ["//%s_headers" % target for target in targets],
            visibility = visibility,
        )
