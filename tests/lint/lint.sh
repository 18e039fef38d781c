# Functions that the lint tests share. Source this file. The tests read files that
# are not inputs of the build, so they run outside the sandbox, in the workspace
# that contains this file.

TREE=$(dirname "$(dirname "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")")")
NPM=$HOME/.cache/barnabas/npm/node_modules/.bin
PYTHON_TOOLS=$HOME/.cache/barnabas/python
# With huge pages, the linters have fewer page faults.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1
tools_used=''

# need PROGRAM [OPTION]: fails with instructions if the program is missing,
# because a lint that is skipped silently is useless. OPTION is the option of
# tools/setup that installs the program.
need() {
  command -v "$1" > /dev/null || {
    echo "$1 is missing; run tools/setup ${2:---tests} on Debian 12" >&2
    exit 1
  }
  tools_used+=$(stat -Lc '%n %s %Y ' "$(command -v "$1")")
}

# has_changed PATTERN…: whether a path in BARNABAS_CHANGED matches a pattern.
# Without the variable, every file counts as changed.
has_changed() {
  local path pattern
  [ -v BARNABAS_CHANGED ] || return 0
  while IFS= read -r path; do
    for pattern in "$@"; do
      case $path in $pattern) return 0 ;; esac
    done
  done <<< "$BARNABAS_CHANGED"
  return 1
}

# configured_by [PATTERN…]: selects all files if the configuration of the calling
# linter has changed. The configuration also includes the linter's scripts, and
# tools/setup, which has the versions of the tools.
configured_by() {
  if has_changed "$@" "tests/lint/${0##*/}" "tests/lint/${0##*/}.sh" \
    tests/lint/lint.sh tests/lint/new_files.sh tools/setup; then
    unset BARNABAS_CHANGED
  fi
}

# only_changed: copies the changed paths from standard input, one path a line.
only_changed() {
  if [ -v BARNABAS_CHANGED ]; then
    grep -Fx -e "$BARNABAS_CHANGED" || [ $? -eq 1 ]
  else
    cat
  fi
}

# ours PATTERN…: changed files of the project that match, zero-terminated.
ours() {
  local name expression=()
  for name in "$@"; do
    expression+=(-o -name "$name")
  done
  (cd "$TREE" && find . -path './.git' -prune -o -path './out' -prune \
    -o -path './bazel-*' -prune -o -name node_modules -prune \
    -o -path './proto/google' -prune -o -path './proto/grpc' -prune \
    -o -type f '(' "${expression[@]:1}" ')' -printf '%P\n' |
    only_changed | sort | tr '\n' '\0')
}

checked_digest() {
  (echo "${0##*/} $tools_used" && cd "$TREE" &&
    find "${checked_paths[@]}" tests/lint tools/setup -xtype f -print0 |
    sort -z | xargs -0 sha256sum) | sha256sum | cut -d ' ' -f 1
}

# exit_if_passed PATH…: ends the test if it has called remember_pass with the same
# content of these files and folders, and with the same configuration. The paths
# are relative to the workspace.
exit_if_passed() {
  checked_paths=("$@")
  receipt=${LINT_RECEIPTS:-$HOME/.cache/barnabas/lint}/$(checked_digest)
  if [ -e "$receipt" ]; then
    echo "These files have passed before."
    exit 0
  fi
}

remember_pass() {
  # After an edit during the run, it is unknown which content has passed.
  [ "$(checked_digest)" = "${receipt##*/}" ] || return 0
  mkdir -p "${receipt%/*}"
  touch "$receipt"
  find "${receipt%/*}" -ignore_readdir_race -type f -empty -mtime +30 -delete
}
