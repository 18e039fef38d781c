#!/usr/bin/env bash
# Checks the format of all C++ sources with .clang-format.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
configured_by '*.clang-format'
need clang-format-14

cd "$TREE"
mapfile -d '' files < <(ours '*.h' '*.cc')
mapfile -d '' styles < <(unset BARNABAS_CHANGED && ours .clang-format)
exit_if_passed "${files[@]}" "${styles[@]}"
ours '*.h' '*.cc' |
  xargs -0 -r -n 200 -P 2 clang-format-14 --dry-run -Werror \
    --ferror-limit=3 || {
  echo "Lay them out with: clang-format-14 -i FILE…" >&2
  exit 1
}
remember_pass
