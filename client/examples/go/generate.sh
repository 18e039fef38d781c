#!/usr/bin/env bash
# Generates the package example/barnabas/v1. The protos name no Go package, so
# an option M gives one to each file.
set -euo pipefail
cd "$(dirname "$0")"
protos=../../../proto
options=module=example
for file in "$protos"/barnabas/v1/*.proto; do
  options+=",M${file#"$protos"/}=example/barnabas/v1"
done
GOBIN=$PWD/bin go install tool
PATH=$PWD/bin:$PATH protoc -I "$protos" --go_out="$options:." \
  --go-grpc_out="$options:." "$protos"/barnabas/v1/*.proto
