#!/usr/bin/env bash
# All new C++ files pass the checks in .clang-tidy. The test uses no cache,
# because a changed header can cause a finding in an unchanged source.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
need clang-tidy-14 --full

new_files '*.cc' '*.h'
python3 -B "$TREE/tests/lint/clang_tidy.py" "${FILES[@]}"
