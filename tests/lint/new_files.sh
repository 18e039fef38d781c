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

# added_files PATHSPEC…: prints the files that were added since BASE, including
# uncommitted ones. Renamed files are not new.
added_files() {
  git ls-files --others --exclude-standard -- "$@" &&
    git diff -l9999 --name-only --diff-filter=A "$BASE" -- "$@"
}

# new_files PATHSPEC…: sets FILES to the added files, in the order of their last
# change: uncommitted changes first, then from the newest commit to the oldest.
# Skips the test when there are none.
new_files() {
  local added by_date
  need_base
  cd "$TREE" || exit 1
  added=$(added_files "$@")
  [ -n "$added" ] || skip "no new file matches $*"
  by_date=$(git ls-files --others --exclude-standard -- "$@" &&
    git diff --name-only --no-renames HEAD -- "$@" &&
    git log --format= --name-only --no-renames "$BASE..HEAD" -- "$@")
  # The log leaves out a file that a merge has added.
  mapfile -t FILES < <(printf '%s\n' "$by_date" "$added" |
    grep -Fx -f <(echo "$added") | awk '!seen[$0]++')
}

# only_scripts SUFFIX INTERPRETER: copies from standard input the paths of files
# that have the suffix, or whose first line names the interpreter. INTERPRETER is
# a regular expression.
only_scripts() {
  local file line pattern="^#!.*[/ ]($2)( |\$)"
  while IFS= read -r file; do
    [ -f "$file" ] || continue
    if [[ $file == *"$1" ]] ||
      { LC_ALL=C read -r -n 200 line < "$file" && [[ $line =~ $pattern ]]; }; then
      echo "$file"
    fi
  done
}

# new_scripts SUFFIX INTERPRETER [PATHSPEC…]: sets FILES to the added scripts of
# one language that have changed. Ends the test when there are none.
new_scripts() {
  local scripts
  cd "$TREE" || exit 1
  if [ -v BARNABAS_CHANGED ]; then
    [ -n "$(only_scripts "$1" "$2" <<< "$BARNABAS_CHANGED")" ] || exit 0
  fi
  need_base
  scripts=$(added_files "${@:3}" | only_changed | only_scripts "$1" "$2")
  if [ -z "$scripts" ]; then
    [ -v BARNABAS_CHANGED ] || skip "no new script matches *$1"
    exit 0
  fi
  # shellcheck disable=SC2034  # the caller reads it
  mapfile -t FILES <<< "$scripts"
}
