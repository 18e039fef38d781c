"""A repository with the warning options for the installed version of Clang.

The warnings of .bazelrc are errors with Clang 14, which checks each change. A
new warning of another version must not stop a user's build.
"""

# Newer versions warn about each field that a designated initializer omits, which
# our code does on purpose. With -Xclang, these options override those of
# .bazelrc, although Bazel puts them first.
_LENIENT = ["-Xclang", "-Wno-error", "-Xclang", "-Wno-missing-field-initializers"]

def _clang_warnings_impl(ctx):
    version = ctx.execute([ctx.os.environ.get("CC", "clang"), "-dumpversion"])
    is_other = version.return_code == 0 and not version.stdout.startswith("14.")
    ctx.file("options.bzl", "WARNING_OPTIONS = %r\n" % (_LENIENT if is_other else []))
    ctx.file("BUILD.bazel")

clang_warnings = repository_rule(
    implementation = _clang_warnings_impl,
    environ = ["CC"],
    local = True,
)
