#!/usr/bin/env bash
# Runs a test with Debian's Python, which has PyYAML: run.sh FILE ARGUMENTS.
set -euo pipefail
exec /usr/bin/python3 -B "$@"
