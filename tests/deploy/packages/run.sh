#!/usr/bin/env bash
# Runs a test of this folder on the output of tools/package.
#
#   run.sh TEST.py [ARGUMENT…]
set -euo pipefail
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
: "${BARNABAS_SOURCE:=$(realpath "$here/../../..")}"
: "${BARNABAS_PACKAGES:=$BARNABAS_SOURCE/out/package}"
export BARNABAS_SOURCE BARNABAS_PACKAGES PATH=/usr/sbin:/usr/bin:/sbin:/bin
export PYTHONPATH=$here:$here/../..

isolated=()
if grep -q '^from container import' "$here/$1"; then
  # Mounts, network devices and processes end with the test, however it ends.
  isolated=(unshare --mount --net --pid --kill-child --mount-proc)
  if ! "${isolated[@]}" true; then
    echo "SKIPPED: containers need root and the right to create namespaces"
    exit 0
  fi
fi
exec "${isolated[@]}" python3 -B "$here/$1" --verbose "${@:2}"
