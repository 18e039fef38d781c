#!/usr/bin/env bash
# Runs a file with Debian's Python and the package `harness`.
#
#   run_python.sh FILE [ARGUMENT…]
set -euo pipefail
tests=$(dirname "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")")
export PYTHONPATH=$tests${PYTHONPATH:+:$PYTHONPATH}
exec /usr/bin/python3 -B "$@"
