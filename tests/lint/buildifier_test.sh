#!/usr/bin/env bash
# Checks format and style of Bazel files. Some warnings are disabled, because they
# concern newer versions of Bazel: here, only the native rules exist.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
configured_by
need "$NPM/buildifier"

cd "$TREE"
ours BUILD BUILD.bazel WORKSPACE '*.bzl' |
  xargs -0 -r "$NPM/buildifier" -mode=check -lint=warn \
    -warnings=-native-sh-test,-native-sh-binary,-native-sh-library,-native-cc-library,-native-cc-binary,-native-cc-test,-native-cc-common,-native-cc-info -v || {
  echo "Format them with: $NPM/buildifier FILE…" >&2
  exit 1
}
