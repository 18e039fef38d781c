#!/usr/bin/env bash
# Runs a test that uses programs.py.
set -euo pipefail
PYTHONPATH=$PWD/tests/e2e exec /usr/bin/python3 -B "$@"
