workspace(name = "barnabas")

# Other workspaces get copies of these two. Here, changes take effect at once.
local_repository(
    name = "rules_cc",
    path = "tools/bazel/rules_cc",
)

local_repository(
    name = "remote_coverage_tools",
    path = "tools/bazel/coverage",
)

load("//tools/bazel:installed.bzl", "installed")
load("//tools/bazel:repositories.bzl", "barnabas_repositories")

barnabas_repositories()

installed(name = "installed")
