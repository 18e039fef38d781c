#!/usr/bin/env bash
# new_files lists added files in the order of their last change, without renamed
# ones, and skips the test when git does not have the first commit.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"

TREE=$TEST_TMPDIR/tree
git init -q "$TREE"
cd "$TREE"
commit() {
  git add -A
  git -c user.name=test -c user.email=test -c commit.gpgsign=false \
    commit -q -m "$1"
}
seq 100 > old.py
commit base
first=$(git rev-parse HEAD)
git mv old.py renamed.py
echo 1 > first.py
commit first
echo 2 > second.py
echo 3 > other.txt
commit second
echo 4 > untracked.py

BASE=$first
expect_order() {
  new_files '*.py'
  [ "${FILES[*]}" = "$*" ] || {
    echo "unexpected files: ${FILES[*]}" >&2
    exit 1
  }
}
expect_order untracked.py second.py first.py
echo 5 >> first.py
expect_order untracked.py first.py second.py
rm untracked.py
commit third
expect_order first.py second.py

# expect_skip PATHSPEC: new_files skips, and the report counts it as skipped.
expect_skip() {
  rm -f "$TEST_TMPDIR/report.xml"
  (XML_OUTPUT_FILE=$TEST_TMPDIR/report.xml new_files "$1"; echo "not skipped") |
    grep SKIPPED > /dev/null
  grep -q '<skipped/>' "$TEST_TMPDIR/report.xml"
}
expect_skip '*.cc'
# shellcheck disable=SC2034  # new_files reads it
BASE=8ccb8d76210cadf087a3f552355eb38276dfebda
expect_skip '*.py'
