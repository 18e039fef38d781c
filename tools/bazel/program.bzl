"""The programs that users get.

With --config=opt, they contain their C++ libraries and load only C libraries,
whose names are the same in all distributions. The tests start these programs.
"""

load("@barnabas_static//:options.bzl", "STATIC_OPTIONS")
load("@rules_cc//cc:defs.bzl", "cc_binary")

def _if_portable(values):
    return select({
        "@rules_cc//cc/pch:optimised_without_pic": values,
        "//conditions:default": [],
    })

def portable_program(name, deps, **attributes):
    cc_binary(
        name = name,
        additional_linker_inputs = _if_portable(["@barnabas_static//:archives"]),
        linkopts = _if_portable(STATIC_OPTIONS + [
            # Merging equal functions makes the container image smaller.
            "-Wl,--icf=safe",
            # The tarball and the wheel have the C libraries in these folders. The
            # old kind of path also applies to the libraries that these load.
            "-Wl,--disable-new-dtags,-rpath,$$ORIGIN/../lib/barnabas",
            "-Wl,-rpath,$$ORIGIN/../libexec/barnabas",
        ]),
        deps = deps + _if_portable(["//storage/env:arc4random"]),
        **attributes
    )
