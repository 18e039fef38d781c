#!/usr/bin/env bash
# Runs a test of this folder on the output of tools/package.
#
#   run.sh TEST.py [ARGUMENT…]
set -euo pipefail
packages=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../packages
exec "$packages/run.sh" "../suites/$1" "${@:2}"
