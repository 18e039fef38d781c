"""Rules that pass compiled units to the linker."""

load("@bazel_tools//tools/cpp:toolchain_utils.bzl", "find_cpp_toolchain")

def _linker_inputs(targets):
    return cc_common.merge_cc_infos(cc_infos = [each[CcInfo] for each in targets]).linking_context.linker_inputs.to_list()

def _merged_library_impl(ctx):
    toolchain = find_cpp_toolchain(ctx)
    labels = [unit.label for unit in ctx.attr.units]
    libraries = [library for each in _linker_inputs(ctx.attr.units) if each.owner in labels for library in each.libraries]
    context, _ = cc_common.create_linking_context_from_compilation_outputs(
        actions = ctx.actions,
        name = ctx.label.name,
        cc_toolchain = toolchain,
        feature_configuration = cc_common.configure_features(
            ctx = ctx,
            cc_toolchain = toolchain,
            requested_features = ctx.features,
            unsupported_features = ctx.disabled_features,
        ),
        compilation_outputs = cc_common.create_compilation_outputs(
            objects = depset([file for each in libraries for file in each.objects or []]),
            pic_objects = depset([file for each in libraries for file in each.pic_objects or []]),
        ),
        linking_contexts = [each[CcInfo].linking_context for each in ctx.attr.deps],
        disallow_dynamic_library = not libraries[0].dynamic_library,
    )
    objects = depset([file for each in libraries for file in (each.objects or []) + (each.pic_objects or [])])
    return [CcInfo(linking_context = context), DefaultInfo(files = objects)]

merged_library = rule(
    implementation = _merged_library_impl,
    doc = "One library with the objects of `units`, which may call each other. It provides no headers.",
    attrs = {
        "deps": attr.label_list(providers = [CcInfo]),
        "units": attr.label_list(providers = [CcInfo]),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
    toolchains = ["@bazel_tools//tools/cpp:toolchain_type"],
    incompatible_use_toolchain_transition = True,
)

def _bundled_library_impl(ctx):
    return [
        cc_common.merge_cc_infos(cc_infos = [each[CcInfo] for each in [ctx.attr.bundle] + ctx.attr.deps]),
        DefaultInfo(files = ctx.attr.bundle.files, runfiles = ctx.runfiles(collect_default = True)),
    ]

bundled_library = rule(
    implementation = _bundled_library_impl,
    doc = "Combines `bundle` and `deps`. Unlike a cc_library without sources, building it compiles the bundle.",
    attrs = {
        "bundle": attr.label(providers = [CcInfo]),
        "data": attr.label_list(allow_files = True),
        "deps": attr.label_list(providers = [CcInfo]),
    },
)

def _unit_objects_impl(ctx):
    files = [file for each in _linker_inputs(ctx.attr.deps) for library in each.libraries for file in library.objects or []]
    return [DefaultInfo(files = depset([
        file
        for level in ctx.attr.levels
        for file in files
        if file.basename.endswith("_%s_unit.o" % level)
    ]))]

_unit_objects = rule(
    implementation = _unit_objects_impl,
    attrs = {
        "deps": attr.label_list(providers = [CcInfo]),
        "levels": attr.string_list(),
    },
)

def first_objects(name, deps, levels, testonly):
    """Makes an optimised program link the units of some levels before its libraries.

    The linker keeps the first copy of each template function. Without this order,
    the data path could call a copy that was compiled with -Oz or -O0.

    Args:
      name: the program.
      deps: its dependencies.
      levels: levels of options.bzl, in the order for the linker.
      testonly: as for the program.

    Returns:
      Further `srcs` for the program.
    """
    objects = name + "_first_objects"
    _unit_objects(name = objects, testonly = testonly, deps = deps, levels = levels, tags = ["manual"], visibility = ["//visibility:private"])
    return select({
        "@rules_cc//cc/pch:optimised_without_pic": [objects],
        "//conditions:default": [],
    })
