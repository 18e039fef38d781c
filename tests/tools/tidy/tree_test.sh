#!/usr/bin/env bash
# Runs tools/tidy on the workspace that contains its source.
set -euo pipefail
tidy=$(readlink -f "$1")
source "$(dirname "$tidy")/../../tests/lint/lint.sh"
configured_by 'tools/tidy/*' tests/tools/tidy/tree_test.sh \
  docs/internals/invariants.md
exec python3 -B "$tidy" ${BARNABAS_CHANGED+"--changed=$BARNABAS_CHANGED"}
