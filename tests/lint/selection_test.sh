#!/usr/bin/env bash
# The fast linters select their files by name, by first line and by
# BARNABAS_CHANGED. They run in a small repository with a bad file for each.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
unset BARNABAS_CHANGED XML_OUTPUT_FILE
export LINT_RECEIPTS=$TEST_TMPDIR/receipts

git init -q "$TEST_TMPDIR/tree"
cd "$TEST_TMPDIR/tree"
mkdir -p tests proto .ci tools/cli/console/page
cp -r "$TREE/tests/lint" tests
cp "$TREE/.clang-format" .
touch tools/setup
echo 'import os' > old.py
git add -A
git -c user.name=test -c user.email=test -c commit.gpgsign=false \
  commit -q -m base
sed -i "s/^BASE=.*/BASE=$(git rev-parse HEAD)/" tests/lint/new_files.sh

echo 'int  bad ;' > bad.cc
echo 'int good;' > good.cc
echo 'x=[ 1 ]' > bad.bzl
echo 'bad' > proto/bad.proto
echo 'bad(' > tools/cli/console/page/bad.js
printf '#!/usr/bin/python3 -B\nimport os\ndef f(x): pass\n' > tools/bad
echo 'GOOD = 1' > tools/good.py
printf '#!/bin/sh -e\nunused=1\n' > .ci/bad
echo 'true' > good.sh

# run LINTER: sets `output`, and returns the linter's exit code.
run() { output=$("tests/lint/$1_test.sh" 2>&1); }
fail() {
  echo "$1 (changed: ${BARNABAS_CHANGED-all}): $output" >&2
  exit 1
}
passes() {
  if ! run "$1" || [[ $output == *SKIPPED* ]]; then
    fail "$1 does not pass"
  fi
}
reports() {
  if run "$1" || [[ $output != *"${2##*/}"* ]]; then
    fail "$1 does not report $2"
  fi
}

# selects LINTER BAD-FILE CONFIGURATION
selects() {
  reports "$1" "$2"
  BARNABAS_CHANGED=$'deleted.cc\n'$2 reports "$1" "$2"
  BARNABAS_CHANGED=$3 reports "$1" "$2"
  BARNABAS_CHANGED='' passes "$1"
  BARNABAS_CHANGED=$(printf '%s\n' old.py deleted.{cc,py,sh,bzl}) passes "$1"
  BARNABAS_CHANGED=$(printf '%s\n' good.{cc,sh} tools/good.py) passes "$1"
}
selects buf proto/bad.proto proto/buf.yaml
selects buildifier bad.bzl tests/lint/buildifier_test.sh
selects clang_format bad.cc .clang-format
selects shellcheck .ci/bad tests/lint/lint.sh
selects typescript tools/cli/console/page/bad.js tests/lint/eslint.json
selects mypy tools/bad tools/setup
selects ruff tools/bad tests/lint/ruff.toml
BARNABAS_CHANGED=good.cc passes buf_breaking

# A pass is remembered until a file or the configuration changes.
rm bad.cc
passes clang_format
passes clang_format
[[ $output == *'passed before'* ]] || fail "clang_format has checked again"
echo 'int  good ;' > good.cc
reports clang_format good.cc
echo 'int good;' > good.cc
echo '{UseCRLF: true, DeriveLineEnding: false}' > .clang-format
reports clang_format good.cc

# The content from before an edit during the run has not passed.
rm .clang-format
mkdir editing
printf '#!/bin/sh\necho "int good;" > good.cc\n' > editing/clang-format-14
chmod +x editing/clang-format-14
for _ in 1 2; do
  echo 'int  good ;' > good.cc
  PATH=$PWD/editing:$PATH passes clang_format
  [[ $output != *'passed before'* ]] || fail "unchecked content was remembered"
done
