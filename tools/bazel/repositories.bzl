"""The repositories that Barnabas needs, here and in a workspace that uses it.

Every third-party package is named once, here. All of them are Debian
packages (tools/setup installs them); nothing is downloaded by a build.
"""

load(":clang_version.bzl", "clang_version")
load(":static_libraries.bzl", "static_libraries")
load(":system_library.bzl", "system_library")

def _bundled_impl(ctx):
    tools = ctx.path(Label("//tools/bazel:BUILD.bazel")).dirname
    for name in ctx.attr.files:
        ctx.template(
            name,
            "%s/%s/%s" % (tools, ctx.attr.folder, name),
            {'PROJECT = "@"': 'PROJECT = "@%s"' % Label("//:WORKSPACE").workspace_name},
            executable = False,
        )

# A copy of a folder in tools/bazel. local_repository cannot name a folder of
# another repository.
_bundled = repository_rule(
    implementation = _bundled_impl,
    attrs = {
        "files": attr.string_list(mandatory = True),
        "folder": attr.string(mandatory = True),
    },
    local = True,
)

def _declare(kind, name, **attributes):
    if not native.existing_rule(name):
        kind(name = name, **attributes)

# buildifier: disable=unnamed-macro
def barnabas_repositories():
    """Declares the repositories that the workspace has not declared itself."""
    _declare(
        _bundled,
        name = "rules_cc",
        folder = "rules_cc",
        files = [
            "BUILD",
            "cc/BUILD",
            "cc/bundles.bzl",
            "cc/concatenate.awk",
            "cc/defs.bzl",
            "cc/objects.bzl",
            "cc/options.bzl",
            "cc/pch/BUILD",
            "cc/pch/coverage_ignorelist.txt",
            "cc/pch/pch.bzl",
            "cc/pch/undefined_ignorelist.txt",
            "cc/pch/used_packages.awk",
            "cc/table.bzl",
            "cc/units.bzl",
        ],
    )

    _declare(
        _bundled,
        name = "remote_coverage_tools",
        folder = "coverage",
        files = ["BUILD"],
    )

    _declare(
        native.local_repository,
        name = "rules_java",
        path = "/usr/share/bazel/rules/java",
    )

    _declare(
        native.local_repository,
        name = "rules_proto",
        path = "/usr/share/bazel/rules/proto",
    )

    # The list of installed packages: an input of the precompiled headers.
    _declare(
        native.new_local_repository,
        name = "dpkg",
        build_file_content = 'exports_files(["status"])',
        path = "/var/lib/dpkg",
    )

    _declare(clang_version, name = "barnabas_clang")
    _declare(static_libraries, name = "barnabas_static")

    _declare(
        system_library,
        name = "com_github_grpc_grpc",
        targets = {
            ":grpc++": "grpc++",
            ":grpc++_error_details": "-lgrpc++_error_details grpc++",
            ":grpc++_reflection": "-Wl,--push-state,--no-as-needed -lgrpc++_reflection -Wl,--pop-state grpc++",
        },
    )

    _declare(
        system_library,
        name = "com_google_protobuf",
        targets = {":protobuf": "protobuf"},
    )

    _declare(
        system_library,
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

    _declare(
        system_library,
        name = "com_github_facebook_rocksdb",
        targets = {":rocksdb": "rocksdb"},
    )

    _declare(
        system_library,
        name = "com_github_google_glog",
        targets = {":glog": "libglog"},
    )

    _declare(
        system_library,
        name = "com_googlesource_code_re2",
        targets = {":re2": "re2"},
    )

    _declare(
        system_library,
        name = "com_google_googletest",
        targets = {
            ":gtest": "gmock gtest",
            ":gtest_main": "-lgmock_main gmock gtest",
        },
    )

    _declare(
        system_library,
        name = "com_github_google_benchmark",
        targets = {":benchmark": "benchmark"},
    )

    _declare(
        system_library,
        name = "com_github_intel_isal",
        targets = {":isal": "libisal"},
    )

    _declare(
        system_library,
        name = "com_github_libevent_libevent",
        targets = {":event": "libevent libevent_openssl libevent_pthreads"},
    )

    _declare(
        system_library,
        name = "com_github_cisco_cjose",
        targets = {":cjose": "cjose jansson"},
    )

    _declare(
        system_library,
        name = "com_github_nlohmann_json",
        targets = {":json": ""},
    )

    _declare(
        system_library,
        name = "com_github_libexpat",
        targets = {":expat": "expat"},
    )

    _declare(
        system_library,
        name = "org_sqlite",
        targets = {":sqlite3": "sqlite3"},
    )

    _declare(
        system_library,
        name = "openssl",
        targets = {":ssl": "libssl libcrypto"},
    )

    _declare(
        system_library,
        name = "com_github_jbeder_yaml_cpp",
        targets = {":yaml-cpp": "yaml-cpp"},
    )

    _declare(
        system_library,
        name = "com_github_cliutils_cli11",
        targets = {":cli11": ""},
    )

    _declare(
        system_library,
        name = "compression",
        targets = {
            ":lz4": "liblz4",
            ":snappy": "-lsnappy",
            ":zlib": "zlib",
            ":zstd": "libzstd",
        },
    )
