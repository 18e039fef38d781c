"""A repository with conditions for select() on the installed version of Clang."""

_BUILD = """
package(default_visibility = ["//visibility:public"])
constraint_setting(name = "version", default_constraint_value = ":%s")
constraint_value(name = "14", constraint_setting = ":version")
constraint_value(name = "15_to_17", constraint_setting = ":version")
constraint_value(name = "18_or_later", constraint_setting = ":version")
"""

def _clang_version_impl(ctx):
    version = ctx.execute([ctx.os.environ.get("CC", "clang"), "-dumpversion"])
    if version.return_code != 0:
        fail("the compiler does not start; run tools/setup first: " + version.stderr)
    major = int(version.stdout.strip().partition(".")[0])
    name = "14" if major < 15 else "15_to_17" if major < 18 else "18_or_later"
    ctx.file("BUILD.bazel", _BUILD % name)

clang_version = repository_rule(
    implementation = _clang_version_impl,
    environ = ["CC"],
    local = True,
)
