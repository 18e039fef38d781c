"""A fuzz target: a source with LLVMFuzzerTestOneInput and its dependencies.

With --config=sanitize it is linked with libFuzzer, and its test mutates the
corpus a fixed number of times. Otherwise the test runs corpus and regressions
once, which takes milliseconds.
"""

load("@rules_cc//cc:defs.bzl", "cc_binary")

def fuzz_target(name, runs, deps):
    """Creates the program NAME_fuzz and the test NAME_fuzz_test.

    Args:
      name: of the target; its source is NAME_fuzz.cc. Its inputs are in
        corpus/NAME and, if they once caused a failure, regressions/NAME.
      runs: the number of inputs that the test tries with libFuzzer.
      deps: dependencies of the source.
    """
    cc_binary(
        name = name + "_fuzz",
        testonly = True,
        srcs = [name + "_fuzz.cc"],
        linkopts = select({
            ":fuzzer": ["-fsanitize=fuzzer"],
            "//conditions:default": [],
        }),
        tags = ["fuzz"],
        deps = deps + [":fuzz_input"] + select({
            ":fuzzer": [],
            "//conditions:default": [":replay"],
        }),
    )
    inputs = native.glob([
        "corpus/" + name + "/*",
        "regressions/" + name + "/*",
    ])
    native.sh_test(
        name = name + "_fuzz_test",
        size = "medium",
        srcs = ["fuzz_test.sh"],
        args = [
            "$(location :%s_fuzz)" % name,
            name,
        ] + select({
            ":fuzzer": [str(runs)],
            "//conditions:default": ["replay"],
        }),
        data = [":%s_fuzz" % name, "//tests/harness:seed.txt"] + inputs,
        tags = ["cpu:3", "fuzz", "sanitize"],
    )
