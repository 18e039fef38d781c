workspace(name = "barnabas")

# Every third-party package is named once, here. All of them are Debian 12
# packages (tools/setup installs them); nothing is downloaded by a build.

local_repository(
    name = "rules_cc",
    path = "tools/bazel/rules_cc",
)

local_repository(
    name = "rules_java",
    path = "/usr/share/bazel/rules/java",
)

local_repository(
    name = "rules_proto",
    path = "/usr/share/bazel/rules/proto",
)

local_repository(
    name = "remote_coverage_tools",
    path = "tools/bazel/coverage",
)

# The list of installed packages: an input of the precompiled headers.
new_local_repository(
    name = "dpkg",
    build_file_content = 'exports_files(["status"])',
    path = "/var/lib/dpkg",
)

load("//tools/bazel:system_library.bzl", "system_library")

system_library(
    name = "com_github_grpc_grpc",
    targets = {
        ":grpc++": "grpc++",
        ":grpc++_error_details": "-lgrpc++_error_details grpc++",
        ":grpc++_reflection": "-Wl,--push-state,--no-as-needed -lgrpc++_reflection -Wl,--pop-state grpc++",
    },
)

system_library(
    name = "com_google_protobuf",
    targets = {":protobuf": "protobuf"},
)

system_library(
    name = "com_google_absl",
    targets = {
        "absl/base:core_headers": "",
        "absl/container:btree": "absl_raw_hash_set",
        "absl/container:flat_hash_map": "absl_raw_hash_set absl_hash",
        "absl/container:flat_hash_set": "absl_raw_hash_set absl_hash",
        "absl/container:inlined_vector": "absl_base",
        "absl/flags:flag": "absl_flags",
        "absl/flags:parse": "absl_flags_parse absl_flags_usage",
        "absl/functional:any_invocable": "",
        "absl/functional:function_ref": "",
        "absl/hash": "absl_hash",
        "absl/random": "absl_random_random",
        "absl/status": "absl_status",
        "absl/status:statusor": "absl_statusor",
        "absl/strings": "absl_strings absl_str_format absl_cord",
        "absl/synchronization": "absl_synchronization",
        "absl/time": "absl_time",
        "absl/types:span": "",
    },
)

system_library(
    name = "com_github_facebook_rocksdb",
    targets = {":rocksdb": "rocksdb"},
)

system_library(
    name = "com_github_google_glog",
    targets = {":glog": "libglog"},
)

system_library(
    name = "com_googlesource_code_re2",
    targets = {":re2": "re2"},
)

system_library(
    name = "com_google_googletest",
    targets = {
        ":gtest": "gmock gtest",
        ":gtest_main": "-lgmock_main gmock gtest",
    },
)

system_library(
    name = "com_github_google_benchmark",
    targets = {":benchmark": "benchmark"},
)

system_library(
    name = "com_github_intel_isal",
    targets = {":isal": "libisal"},
)

system_library(
    name = "com_github_libevent_libevent",
    targets = {":event": "libevent libevent_openssl libevent_pthreads"},
)

system_library(
    name = "openssl",
    targets = {":ssl": "libssl libcrypto"},
)

system_library(
    name = "com_github_jbeder_yaml_cpp",
    targets = {":yaml-cpp": "yaml-cpp"},
)

system_library(
    name = "com_github_cliutils_cli11",
    targets = {":cli11": ""},
)

system_library(
    name = "compression",
    targets = {
        ":lz4": "liblz4",
        ":snappy": "-lsnappy",
        ":zlib": "zlib",
        ":zstd": "libzstd",
    },
)
