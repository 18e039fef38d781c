# Runs the stages of tools/test, and collects their times and results. Call
# begin_stages first and finish last. A failed stage does not end the command.
# The array `options` has the user's options for Bazel.

source "$ROOT/tools/lib/output_base.sh"
source "$ROOT/tools/lib/progress.sh"

stage_folder='' background='' last_failed='' remarks=''
cpu_before=$(cpu_seconds)
summary_options=()
event_files=()

begin_stages() {
  stage_folder=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-test.XXXXXX")
  options=(--keep_going "${options[@]}")
  trap end_stages EXIT
  # Bazel handles Ctrl-C itself, so bash would go on with the next stage.
  trap 'exit 130' INT
}

end_stages() {
  if [ -n "$background" ] && kill -- "-$background" 2> /dev/null; then
    wait "$background" 2> /dev/null || true
  fi
  end_jobs
  rm -rf "$stage_folder"
}

# stage NAME COMMAND…: the time of NAME counts from the end of the stage before.
stage() {
  if ! "${@:2}" >&2; then
    last_failed=$1
    summary_options+=(--failed "$1")
  fi
  local cpu
  cpu=$(cpu_seconds)
  summary_options+=(--time "$1" "$SECONDS" "$((cpu - cpu_before))")
  SECONDS=0 cpu_before=$cpu
}

# program_stage NAME PROGRAM ARGUMENT…
program_stage() { stage "$1" with_progress "$@"; }

has_failed() { [ -n "$last_failed" ]; }

# add_remark TEXT: adds a line to the summary.
add_remark() { remarks+=${remarks:+$'\n'}$1; }

# finish [REMARK]: prints the summary and ends the command.
finish() {
  # tools/setup has failed before it could install Python, and has said why.
  command -v python3 > /dev/null || exit 1
  [ $# -eq 0 ] || add_remark "$1"
  mkdir -p "$ROOT/out"
  python3 -B "$ROOT/tools/lib/test_summary.py" "${summary_options[@]}" \
    --table "$ROOT/out/test-times.tsv" --remark "$remarks" \
    --expected-skips "${BARNABAS_EXPECTED_SKIPS:-}" "${event_files[@]}"
  exit
}

# set_up OPTION…: runs tools/setup, and records the output base for .ci/run.
set_up() {
  program_stage setup "$ROOT/tools/setup" "$@"
  if has_failed; then finish "No test ran."; fi
  hold_output_base
  mkdir -p "$CACHE"
  printf '%s\n' "$BARNABAS_OUTPUT_BASE" > "$CACHE/output-base"
}

# find_targets QUERY: sets the array `targets`.
find_targets() {
  bazel_answer query "$1" > "$stage_folder/targets" || {
    stage "selecting targets" false
    finish "No further test ran."
  }
  # shellcheck disable=SC2034  # the caller reads it
  mapfile -t targets < "$stage_folder/targets"
}

# build NAME WORD…
build() {
  say "Building ${*:2}"
  stage "$1, building" bazel_with_progress "$1, building" build "${@:2}"
}

# run_tests NAME WORD…
run_tests() {
  # Bazel's advice to shorten timeouts goes into the summary that it omits.
  local options=(--test_summary=none --test_verbose_timeout_warnings
    "${options[@]}")
  say "Testing ${*:2}"
  event_files+=("$stage_folder/$1")
  stage "$1" bazel_with_progress "$1" test \
    --build_event_json_file="${event_files[-1]}" "${@:2}"
}

# build_and_test NAME WORD…: a compiler needs a whole core, so the build ends
# before the tests begin.
build_and_test() {
  build "$@"
  run_tests "$@"
}

# start_background PROGRAM ARGUMENT…: one such program runs at a time. It has a
# session of its own, so that end_stages can end all its processes.
start_background() {
  : > "$stage_folder/background.log"
  setsid "$@" < /dev/null >> "$stage_folder/background.log" 2>&1 9>&- &
  background=$!
}

# await_background [PREFIX…]: shows the program's further output, and all of its
# output after a failure. PREFIX runs the command that waits.
await_background() {
  local log=$stage_folder/background.log code=0
  "$@" tail -n 0 --follow --sleep-interval=0.2 --pid="$background" "$log"
  wait "$background" || code=$?
  background=''
  [ "$code" -eq 0 ] || cat "$log"
  return "$code"
}

# set_up_during OPTION COMMAND…: runs tools/setup beside the command, because
# downloads mostly wait.
set_up_during() {
  local name='setup, after the build'
  # sudo may ask for a password, which needs the terminal.
  if [ "$(id -u)" -ne 0 ]; then set_up "$1"; else set_up "$1" --only-headers; fi
  say "Running tools/setup $1 beside the build"
  start_background "$ROOT/tools/setup" "$1"
  "${@:2}"
  stage "$name" await_background with_progress "$name"
}

# build_during FUNCTION NAME WORD…: like build_and_test, but the build uses the
# cores that FUNCTION leaves idle. An output base runs one command at a time, so
# the build gets a second one. The lock of the first base covers both.
build_during() {
  local base=$BARNABAS_OUTPUT_BASE-$2 whole_plan=("${plan[@]}")
  (use_output_base "$base")
  say "Building ${*:3} at low priority"
  plan=("$2")
  CI=true batch_base=$base prepare_bazel "$2, building" build "${@:3}"
  plan=("${whole_plan[@]}")
  # With autogroups, `nice` only ranks the processes within one session.
  # shellcheck disable=SC2016  # the inner shell expands it
  start_background nice -n 19 bash -c \
    '[ ! -w /proc/self/autogroup ] || echo 19 > /proc/self/autogroup; exec "$@"' \
    bash "${stage_command[@]}"
  "$1"
  # Other work on the machine must not delay the rest of the build.
  [ ! -w "/proc/$background/autogroup" ] ||
    echo 0 > "/proc/$background/autogroup" || say "The priority stays low."
  stage "$2, rest of the build" await_background
  plan=()
  batch_base=$base run_tests "${@:2}"
}
