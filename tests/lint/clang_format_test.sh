#!/usr/bin/env bash
# Checks the format of all C++ sources with .clang-format.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
configured_by '*.clang-format'
need clang-format-14

cd "$TREE"
ours '*.h' '*.cc' |
  xargs -0 -r -n 25 -P 2 clang-format-14 --dry-run -Werror \
    --ferror-limit=3 || {
  echo "Lay them out with: clang-format-14 -i FILE…" >&2
  exit 1
}
