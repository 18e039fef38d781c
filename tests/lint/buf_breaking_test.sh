#!/usr/bin/env bash
# Programs built for the protos of BASE, RENAMED_AFTER and RELEASE work with
# today's protos. buf has no exceptions. The script instead makes the two
# permitted changes in the protos before RELEASE, so that any other change of the
# same kind fails.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
configured_by proto/buf.yaml
has_changed 'proto/*.proto' || exit 0
need "$NPM/buf"
exit_if_passed proto

# In this commit, Header.raw_name is named name_bytes.
RENAMED_AFTER=63146cd8d5e332179bb4fd1b2f7825dd1b3a6807
RELEASE=0368aa27452b08b0f0a8ca38f4bfe56045893297
export BUF_CACHE_DIR=$TEST_TMPDIR/cache

for BASE in "$RELEASE" "$BASE" "$RENAMED_AFTER"; do
  need_base
  earlier=$TEST_TMPDIR/$BASE
  mkdir "$earlier"
  git -C "$TREE" archive "$BASE:proto" | tar -x -C "$earlier"
  if [ "$BASE" != "$RELEASE" ]; then
    sed -i '/^package /a option go_package = "barnabas/v1";' \
      "$earlier"/barnabas/v1/*.proto
    sed -i 's/name_bytes = 3;/raw_name = 3 [json_name = "nameBytes"];/' \
      "$earlier/barnabas/v1/record.proto"
  fi
  "$NPM/buf" breaking "$TREE/proto" --against "$earlier"
done

# The following cases need only record.proto, and buf is faster without the rest.
only_record() { find "$1" -name '*.proto' ! -name record.proto -delete; }
only_record "$earlier"

# refuses RULE SED-SCRIPT: buf reports this change of record.proto.
refuses() {
  local changed
  changed=$(mktemp -d "$TEST_TMPDIR/changed.XXXXXX")
  cp -r "$TREE/proto/." "$changed"
  only_record "$changed"
  sed -i "$2" "$changed/barnabas/v1/record.proto"
  if "$NPM/buf" breaking "$changed" --against "$earlier" --error-format json \
    > "$changed/report" || ! grep -q "\"$1\"" "$changed/report"; then
    echo "buf does not report $1 after $2" >&2
    exit 1
  fi
}

refuses FIELD_SAME_NAME 's/raw_name = 3/stored_name = 3/'
refuses FIELD_SAME_NAME 's/string name = 1/string title = 1/'
refuses FIELD_SAME_JSON_NAME 's/ \[json_name = "nameBytes"\]//'
refuses FIELD_SAME_TYPE 's/bytes raw_name/string raw_name/'
refuses FIELD_NO_DELETE '/raw_name = 3/d'
refuses FILE_SAME_GO_PACKAGE 's|go_package = "barnabas/v1"|go_package = "a/b"|'
refuses FILE_SAME_JAVA_PACKAGE '/^package /a option java_package = "a.b";'
remember_pass
