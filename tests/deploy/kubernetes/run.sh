#!/usr/bin/env bash
# Runs scenario_test.py with Debian's Python and unbuffered output.
set -euo pipefail
exec /usr/bin/python3 -Bu \
  "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/scenario_test.py" "$@"
