#!/usr/bin/env bash
# The Go example still compiles with the options M that the protos needed before
# they had go_package. It runs in a built copy of client/examples/go.
set -euo pipefail
protos=../../../proto
options=module=example
for file in "$protos"/barnabas/v1/*.proto; do
  options+=",M${file#"$protos"/}=example/mapped/stubs"
done
PATH=$PWD/bin:$PATH protoc -I "$protos" --go_out="$options:." \
  --go-grpc_out="$options:." "$protos"/barnabas/v1/*.proto
sed 's|"example/barnabas/v1"|"example/mapped/stubs"|' main.go > mapped/main.go
go build -o /dev/null ./mapped
