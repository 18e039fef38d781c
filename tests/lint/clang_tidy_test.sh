#!/usr/bin/env bash
# The 20 new C++ files that were changed last pass the checks in .clang-tidy.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
need clang-tidy-14 --full

new_files '*.cc' '*.h'
python3 -B "$TREE/tests/lint/clang_tidy.py" --fast \
  --cache "$HOME/.cache/barnabas/clang-tidy" "${FILES[@]:0:20}"
