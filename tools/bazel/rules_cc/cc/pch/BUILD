load("//cc:options.bzl", "CLANG_OPTIONS", "LEVELS", "level_options")
load("//cc:units.bzl", "PROJECT")
load(":pch.bzl", "precompiled_header")

package(default_visibility = ["//visibility:public"])

config_setting(
    name = "optimised",
    values = {"compilation_mode": "opt"},
)

config_setting(
    name = "optimised_without_pic",
    define_values = {"pic": "no"},
    values = {"compilation_mode": "opt"},
)

config_setting(
    name = "sanitized",
    define_values = {"fuzzer": "yes"},
)

config_setting(
    name = "sanitized_with_libraries",
    define_values = {
        "fuzzer": "yes",
        "sanitize_libraries": "yes",
    },
)

cc_library(
    name = "ignorelists",
    textual_hdrs = select({
        ":sanitized": glob(["*_ignorelist.txt"]),
        "//conditions:default": [],
    }),
)

exports_files(["used_packages.awk"])

# Bazel does not track the headers in /usr. This file is an input of the
# precompiled headers, so an upgrade of a library repeats the build.
genrule(
    name = "installed_headers",
    srcs = [
        "used_packages.awk",
        "@dpkg//:status",
    ],
    outs = ["installed_headers.txt"],
    cmd = "awk -f $(location used_packages.awk) $(location @dpkg//:status) | sort > $@",
)

# The precompiled headers of the layers; ../units.bzl selects one. They contain
# only headers that many files include anyway.
PLAIN = [
    "algorithm",
    "array",
    "atomic",
    "cstdint",
    "cstring",
    "deque",
    "functional",
    "limits",
    "map",
    "memory",
    "optional",
    "ostream",
    "random",
    "set",
    "string",
    "string_view",
    "tuple",
    "type_traits",
    "utility",
    "variant",
    "vector",
    "absl/base/thread_annotations.h",
    "absl/container/flat_hash_map.h",
    "absl/functional/any_invocable.h",
    "absl/functional/function_ref.h",
    "absl/status/status.h",
    "absl/status/statusor.h",
    "absl/strings/str_cat.h",
    "absl/strings/str_format.h",
    "absl/synchronization/mutex.h",
    "absl/time/time.h",
    "absl/types/span.h",
    "glog/logging.h",
]

MESSAGES = [
    "google/protobuf/arena.h",
    "google/protobuf/arenastring.h",
    "google/protobuf/extension_set.h",
    "google/protobuf/generated_message_reflection.h",
    "google/protobuf/generated_message_util.h",
    "google/protobuf/io/coded_stream.h",
    "google/protobuf/map.h",
    "google/protobuf/map_entry.h",
    "google/protobuf/map_field_inl.h",
    "google/protobuf/message.h",
    "google/protobuf/metadata_lite.h",
    "google/protobuf/repeated_field.h",
    "google/protobuf/unknown_field_set.h",
]

RPC = [
    "grpcpp/grpcpp.h",
    "grpcpp/generic/async_generic_service.h",
    "grpcpp/generic/generic_stub.h",
    "grpcpp/support/byte_buffer.h",
    "grpcpp/support/client_callback.h",
    "grpcpp/support/server_callback.h",
    "grpcpp/support/sync_stream.h",
]

TEST = [
    "gmock/gmock.h",
    "gtest/gtest.h",
]

GENERATED_MESSAGES = [
    PROJECT + "//proto/%s:all_messages" % package
    for package in ("barnabas/internal/v1", "barnabas/v1", "google/rpc")
]

LAYERS = {
    "plain": PLAIN,
    "protobuf": PLAIN + MESSAGES,
    "rpc": PLAIN + MESSAGES + RPC,
}

[precompiled_header(
    name = layer + "_" + level,
    testonly = level == "test",
    copts = CLANG_OPTIONS + level_options(layer, level),
    headers = headers + (TEST if level == "test" else []),
    messages = GENERATED_MESSAGES if layer == "rpc" else [],
) for layer, headers in LAYERS.items() for level in LEVELS]
