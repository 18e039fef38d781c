#!/usr/bin/env bash
# Generates the stubs into the folder barnabas/v1 of this module.
set -euo pipefail
cd "$(dirname "$0")"
protos=../../../proto
GOBIN=$PWD/bin go install tool
PATH=$PWD/bin:$PATH protoc -I "$protos" --go_out=. --go-grpc_out=. \
  "$protos"/barnabas/v1/*.proto
