#!/usr/bin/env bash
# New Python files pass ruff with the rules in ruff.toml.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
configured_by tests/lint/ruff.toml
new_scripts .py 'python[0-9.]*'
need "$PYTHON_TOOLS/bin/ruff"

"$PYTHON_TOOLS/bin/ruff" check --no-cache --config "$TREE/tests/lint/ruff.toml" \
  "${FILES[@]}"
