"""A repository with the archives of static_libraries.txt, for program.bzl.

The linker searches this repository before the folders of the system, so the
options of pkg-config also select the archives. BARNABAS_SYSROOT names the root
folder of another architecture.
"""

# Of several versions of GCC, the newest comes last.
_FIND = """
root=${BARNABAS_SYSROOT:-}
machine=$([ -n "$root" ] && echo '*-linux-gnu' || gcc -print-multiarch)
ls -dv "$root"/usr/lib/$machine/$0 "$root"/usr/lib/gcc/$machine/*/$0
"""

def _find(ctx, pattern):
    """Returns the paths of the files by their names."""
    paths = ctx.execute(["sh", "-c", _FIND, pattern]).stdout.splitlines()
    return {path.rpartition("/")[2]: path for path in paths}

def _static_libraries_impl(ctx):
    names = []
    for pattern in ctx.read(Label("//tools/bazel:static_libraries.txt")).splitlines():
        if pattern.startswith("#"):
            continue
        archives = _find(ctx, pattern)
        if not archives:
            fail("the archive %s is not installed; run tools/setup first" % pattern)
        for name, path in archives.items():
            ctx.symlink(path, name)
            names.append(name)
    options = ["-Lexternal/" + ctx.name, "-Wl,--as-needed,--start-group"]
    options += ["-l:" + name for name in names]

    # Exceptions would use libunwind if it came before libgcc_s.
    options += ["-Wl,--end-group", "-lgcc_s", "-lbz2"]
    options += ["-l:" + name for name in _find(ctx, "libunwind.so.8")]
    ctx.file("options.bzl", "STATIC_OPTIONS = %r\n" % options)
    ctx.file("BUILD.bazel", 'filegroup(name = "archives", srcs = %r, visibility = ["//visibility:public"])\n' % names)

static_libraries = repository_rule(
    implementation = _static_libraries_impl,
    environ = ["BARNABAS_SYSROOT"],
    local = True,
)
