#!/usr/bin/env bash
# Checks the protos with buf's standard rules. proto/buf.yaml lists the
# exceptions.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
configured_by proto/buf.yaml
has_changed 'proto/*.proto' || exit 0
need "$NPM/buf"

# buf needs a cache folder even if it downloads nothing.
cd "$TREE/proto"
BUF_CACHE_DIR=$TEST_TMPDIR "$NPM/buf" lint .
