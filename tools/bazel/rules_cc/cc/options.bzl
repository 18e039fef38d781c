"""The options of the compiler and the linker, beyond those of .bazelrc.

Code has one of three levels. "fast" and "small" differ only in optimised builds.
"test" is not optimised, because that would take longer than running the test.
"""

LEVELS = ["fast", "small", "test"]

# On arm64, -Oz would also move common instructions into new functions. Clang 14
# can write wrong unwind tables for them, which breaks exceptions and stack traces.
_SMALL_OPTIONS = ["-Oz", "-mllvm", "-enable-machine-outliner=never"]

# Tests catch no exceptions, and the code that would clean up after one takes a
# fifth of their compilation. An exception still fails its test.
_TEST_OPTIONS = select({
    "@rules_cc//cc/pch:optimised": ["-fignore-exceptions"],
    "//conditions:default": [],
}) + select({
    "@rules_cc//cc/pch:sanitized": ["-fignore-exceptions", "-mllvm", "-asan-stack=0"],
    "@rules_cc//cc/pch:sanitized_with_libraries": [],
    "//conditions:default": [],
})

# With -c opt, Bazel compiles a source with and without -fPIC, but a precompiled
# header fits only one of the two.
_PIC_OPTIONS = select({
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
LINKER_OPTIONS = select({
    "@barnabas_clang//:14": [],
    "//conditions:default": ["-fuse-ld=lld"],
})

# Most of the code in a unit comes from the templates of libraries, so these lists
# shorten the build with sanitizers. They leave all checks of addresses in place.
# The checks of pointers for undefined behaviour would add code to every access.
IGNORELIST_OPTIONS = select({
    "@rules_cc//cc/pch:sanitized": [
        "-fno-sanitize=alignment,null,object-size,pointer-overflow",
        "-fsanitize-address-outline-instrumentation",
        "-fsanitize-ignorelist=external/rules_cc/cc/pch/undefined_ignorelist.txt",
        "-fsanitize-coverage-ignorelist=external/rules_cc/cc/pch/coverage_ignorelist.txt",
        "-Xclang",
        "-fdepfile-entry=external/rules_cc/cc/pch/coverage_ignorelist.txt",
    ],
    "@rules_cc//cc/pch:sanitized_with_libraries": [],
    "//conditions:default": [],
})

def level_options(layer, level):
    """Returns the options that a precompiled header shares with its users.

    Args:
      layer: "plain", "protobuf" or "rpc".
      level: one of LEVELS.

    Returns:
      The options for the attribute copts.
    """
    if level == "test":
        return _PIC_OPTIONS + ["-O0", "-U_FORTIFY_SOURCE"] + _TEST_OPTIONS
    return _PIC_OPTIONS + select({
        "@rules_cc//cc/pch:optimised": _SMALL_OPTIONS if level == "small" else [],
        "//conditions:default": [],
    }) + select({
        # This code contains the loops over bytes and records.
        "@rules_cc//cc/pch:sanitized": ["-O1"] if (layer, level) == ("plain", "fast") else [],
        "//conditions:default": [],
    })
