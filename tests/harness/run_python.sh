#!/usr/bin/env bash
# Runs a file with Debian's Python and the package `harness`.
#
#   run_python.sh FILE [ARGUMENT…]
set -euo pipefail
# Under Bazel, a test may import only the files that it declares. Otherwise a
# cached result could be stale. Without -P, Python would follow the link FILE and
# import from the source tree.
if [ -n "${TEST_SRCDIR:-}" ]; then
  tests=$TEST_SRCDIR/$TEST_WORKSPACE/tests
else
  tests=$(dirname "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")")
fi
folder=$(realpath --no-symlinks "$(dirname "$1")")
export PYTHONPATH=$folder:$tests${PYTHONPATH:+:$PYTHONPATH}
exec /usr/bin/python3 -BP "$@"
