#!/usr/bin/env bash
# Checks that under_sanitizer.sh fails a test that ignores a faulty process.
#
#   reports_test.sh WRAPPER FAULTY_PROGRAM
set -euo pipefail
wrapper=$1 program=$(readlink -f "$2")
sanitizer=${BARNABAS_SANITIZER:?use --config=sanitize or --config=tsan}
export TEST_UNDECLARED_OUTPUTS_DIR=${TEST_TMPDIR:?}

# expect STATUS PATTERN COMMAND…
expect() {
  local output status=0
  output=$("$wrapper" "$sanitizer" "${@:3}" 2>&1) || status=$?
  if [[ $status != "$1" || ! $output =~ $2 ]]; then
    echo "${*:3}: expected status $1 and '$2', but got $status and: $output"
    exit 1
  fi
}

# Like a daemon, the program has its own session and working directory, and
# nobody reads its output or its status.
detached=(bash -c 'cd /; setsid --wait "$@" &> /dev/null; true' - "$program")

expect 0 '^$' "${detached[@]}" none
expect 2 '^$' "$program" unknown
if [ "$sanitizer" = address ]; then
  expect 1 'heap-buffer-overflow.* in main ' "${detached[@]}" address
  expect 1 'detected memory leaks' "${detached[@]}" leak
  expect 1 'signed integer overflow' "${detached[@]}" undefined
else
  expect 1 'data race.*first_number.*second_number' "${detached[@]}" races
fi
