#!/usr/bin/env bash
# Runs a test that is built with a sanitizer. If any process of the test writes
# a report, the script prints it and fails, whatever the test has returned.
#
#   under_sanitizer.sh address|thread TEST [ARGUMENT…]
set -euo pipefail
export BARNABAS_SANITIZER=$1
shift
here=${TEST_SRCDIR:?}/${TEST_WORKSPACE:?}/tests/sanitize
reports=$(mktemp -d "${TEST_UNDECLARED_OUTPUTS_DIR:?}/sanitizer.XXXXXX")
symbolizer=$(command -v llvm-symbolizer || command -v addr2line)

# The caller's options override the defaults, but not the place of the reports.
output="log_path='$reports/report' log_exe_name=1"
output+=" external_symbolizer_path='$symbolizer'"
export ASAN_OPTIONS="detect_stack_use_after_return=1 ${ASAN_OPTIONS:-} $output"
export LSAN_OPTIONS="suppressions='$here/leak_suppressions.txt' \
print_suppressions=0 ${LSAN_OPTIONS:-}"
export UBSAN_OPTIONS="print_stacktrace=1 ${UBSAN_OPTIONS:-} $output"
export TSAN_OPTIONS="suppressions='$here/tsan_suppressions.txt' \
second_deadlock_stack=1 atexit_sleep_ms=0 ${TSAN_OPTIONS:-} $output"

# The sanitizers of Clang 14 crash if the kernel randomizes 32 bits of an
# address. Some containers do not permit turning the randomization off.
if setarch --addr-no-randomize true 2> /dev/null; then
  set -- setarch --addr-no-randomize "$@"
fi

# After a timeout, Bazel signals all processes. The reports may explain it.
trap 'status=143' TERM
status=0
"$@" || status=$?

# The leak check writes these lines if a thread ends or is killed during it.
harmless='Unable to get registers from thread|thread [0-9]+ was not suspended'
shopt -s nullglob
for report in "$reports"/*; do
  if grep -qvE "$harmless" "$report"; then
    echo "A sanitizer has written ${report##*/}:"
    cat "$report"
    status=1
  fi
done >&2
rmdir --ignore-fail-on-non-empty "$reports"
exit "$status"
