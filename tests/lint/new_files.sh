# Which files the linters of new code check; to be sourced after lint.sh.

# Files that are in this commit get no lint pass.
BASE=8ccb8d76210cadf087a3f552355eb38276dfebda

# skip REASON…: ends the test, which counts as skipped.
skip() {
  echo "SKIPPED: $*"
  if [ -n "${XML_OUTPUT_FILE:-}" ]; then
    printf '<testsuites><testsuite><testcase name="%s"><skipped/>%s\n' \
      "$(basename "$0" .sh)" '</testcase></testsuite></testsuites>' \
      > "$XML_OUTPUT_FILE"
  fi
  exit 0
}

# need_base: skips the test when git does not have BASE.
need_base() {
  local reason
  reason=$(git -C "$TREE" cat-file -e "$BASE^{commit}" 2>&1) ||
    skip "git does not have commit ${BASE:0:7} here: ${reason:-shallow clone}"
}

# new_files PATHSPEC…: sets FILES to the files that were added since BASE, newest
# first: uncommitted ones, then by commit. Renamed files are not new. Skips the
# test when there are none.
new_files() {
  local untracked added by_date
  need_base
  cd "$TREE" || exit 1
  untracked=$(git ls-files --others --exclude-standard -- "$@")
  added=$(git diff -l9999 --name-only --diff-filter=A "$BASE" -- "$@")
  by_date=$(git log --format= --name-only -l9999 --diff-filter=A \
    "$BASE..HEAD" -- "$@")
  mapfile -t FILES < <({
    printf '%s\n' "$untracked"
    git diff --name-only --diff-filter=A HEAD -- "$@"
    grep -Fx -e "$added" <<< "$by_date" || true
    # New files that were moved later come last.
    printf '%s\n' "$added"
  } | awk 'NF && !seen[$0]++')
  [ "${#FILES[@]}" -gt 0 ] || skip "no new file matches $*"
}
