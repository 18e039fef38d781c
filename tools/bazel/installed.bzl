"""The versions of what tools/setup has installed, as inputs of tests.

`@installed//:tests` describes `tools/setup --tests`, and `@installed//:full`
describes `tools/setup --full`. Bazel repeats a test that has one of them in its
data after a client or a tool has changed. Otherwise it may reuse the result.
"""

_TIERS = ["full", "tests"]

def _installed_impl(ctx):
    folder = ctx.os.environ["HOME"] + "/.cache/barnabas/versions"
    for tier in _TIERS:
        # The file must exist even if Bazel runs before tools/setup.
        path = "%s/%s" % (folder, tier)
        result = ctx.execute(["sh", "-c", 'mkdir -p "$0" && : >> "$1"', folder, path])
        if result.return_code != 0:
            fail("cannot create %s: %s" % (path, result.stderr))
        ctx.symlink(path, tier)
    ctx.file("BUILD.bazel", "exports_files(%r)\n" % _TIERS)

installed = repository_rule(
    implementation = _installed_impl,
    environ = ["HOME"],
    local = True,
)
