#!/usr/bin/env bash
# Java and C# keep the packages and classes that the protos of BASE give them.
# buf does not notice, for example, that a new message `Common` would rename the
# Java class of common.proto.
set -euo pipefail
lint=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../lint
source "$lint/lint.sh"
source "$lint/new_files.sh"

BASE=63146cd8d5e332179bb4fd1b2f7825dd1b3a6807
need_base
cd "$TEST_TMPDIR"
mkdir earlier
git -C "$TREE" archive "$BASE:proto" | tar -x -C earlier

# names FOLDER: prints the declarations of each generated file.
names() {
  local stubs
  stubs=$(mktemp -d "$TEST_TMPDIR/stubs.XXXXXX")
  protoc -I "$1" --java_out="$stubs" --csharp_out="$stubs" \
    "$1"/barnabas/v1/*.proto
  (cd "$stubs" && grep -rEo \
    '^(package|namespace) [[:alnum:].]+|^ *public [a-z ]*(class|interface|enum) \w+') |
    sort -u
}

names earlier > earlier.names
names "$TREE/proto" > present.names
grep -q 'RecordOuterClass.java:.* class Header$' earlier.names
grep -q 'Record.cs:namespace Barnabas.V1$' earlier.names
missing=$(comm -23 earlier.names present.names)
if [ -n "$missing" ]; then
  printf 'These are no longer generated:\n%s\n' "$missing" >&2
  exit 1
fi
