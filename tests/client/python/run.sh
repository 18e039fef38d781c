#!/usr/bin/env bash
# Runs a test with client/python and one version of grpcio and protobuf.
#
#   run.sh debian|pypi FILE [ARGUMENT…]
set -euo pipefail

export CLIENTS=$HOME/.cache/barnabas/clients
[ "$1" = debian ] || [ -f "$CLIENTS/python/installed" ] || {
  echo "$CLIENTS/python is missing; run tools/setup --full" >&2
  exit 1
}
# Without -P, Python would follow the link FILE and import undeclared files from
# the source tree.
folder=$(realpath --no-symlinks "$(dirname "$2")")
export PYTHONPATH=$folder:$PWD/client/python:$PWD/tests/client/python:$PWD/tests
# Under Bazel, bytecode goes into the runfiles, so that only the first process of
# a test compiles the package. By hand, it would go into the source tree.
[ -n "${TEST_SRCDIR:-}" ] || export PYTHONDONTWRITEBYTECODE=1
# The tests fork only to start programs.
export GRPC_ENABLE_FORK_SUPPORT=0
if [ "$1" = debian ]; then
  exec /usr/bin/python3 -sP "${@:2}"
fi
# The environment hides Debian's packages.
/usr/bin/python3 -m venv --without-pip "$TEST_TMPDIR/pypi"
PYTHONPATH+=:$CLIENTS/python/site
exec "$TEST_TMPDIR/pypi/bin/python" -P "${@:2}"
