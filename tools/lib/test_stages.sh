# Runs the stages of tools/test, and collects their times and results. Call
# begin_stages first and finish last. A failed stage does not end the command.
# The array `options` has the user's options for Bazel.

source "$ROOT/tools/lib/output_base.sh"
source "$ROOT/tools/lib/progress.sh"

stage_folder='' last_failed='' remarks='' idle_base='' idle_server=''
declare -A background=()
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

# It prints nothing on success, so that the summary stays the last line.
end_background() {
  local process text
  for process in "${background[@]}"; do
    if kill -- "-$process" 2> /dev/null; then
      wait "$process" 2> /dev/null || true
    fi
  done
  background=()
  [ -z "$idle_base" ] ||
    text=$(BARNABAS_OUTPUT_BASE=$idle_base bazel_ shutdown 2>&1) || say "$text"
}

end_stages() {
  end_background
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

# start_background NAME PROGRAM ARGUMENT…: the program has a session of its own,
# so that end_stages can end all its processes.
start_background() {
  : > "$stage_folder/$1.log"
  setsid "${@:2}" < /dev/null >> "$stage_folder/$1.log" 2>&1 9>&- &
  background[$1]=$!
}

# await_background NAME [PREFIX…]: shows the program's further output, and all of
# its output after a failure. PREFIX runs the command that waits.
await_background() {
  local log=$stage_folder/$1.log process=${background[$1]} code=0
  "${@:2}" tail -n 0 --follow --sleep-interval=0.2 --pid="$process" "$log"
  wait "$process" || code=$?
  unset "background[$1]"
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
  start_background setup "$ROOT/tools/setup" "$1"
  "${@:2}"
  stage "$name" await_background setup with_progress "$name"
}

# set_idle_priority NICENESS: applies to the second server and its compilers.
set_idle_priority() {
  # With autogroups, the niceness of a process only counts within its session.
  local group=/proc/$idle_server/autogroup
  renice "$1" --pgrp "$idle_server" > /dev/null 2>&1 &&
    { [ ! -w "$group" ] || echo "$1" > "$group"; }
}

# begin_idle_build NAME WORD…: builds on the cores that later stages leave idle.
# An output base runs one command at a time, so the build gets a second one. The
# lock of the first base covers both.
begin_idle_build() {
  idle_base=$BARNABAS_OUTPUT_BASE-$1
  (use_output_base "$idle_base")
  # shellcheck disable=SC2034  # progress.sh reads the plan
  local BARNABAS_OUTPUT_BASE=$idle_base plan=("$1")
  say "Building ${*:2} at low priority"
  idle_server=$(bazel_answer info server_pid) || {
    stage "$1, starting" false
    finish "No further test ran."
  }
  set_idle_priority 19 || say "The priority cannot be lowered."
  CI=true prepare_bazel "$1, building" build "${@:2}"
  start_background "$1" "${stage_command[@]}"
}

# test_idle_build NAME WORD…: completes that build, and runs its tests.
test_idle_build() {
  local BARNABAS_OUTPUT_BASE=$idle_base
  # Only root may raise a priority. Other users get a new server.
  if set_idle_priority 0; then
    stage "$1, rest of the build" await_background "$1"
  else
    end_background
    build "$@"
  fi
  # shellcheck disable=SC2034  # progress.sh reads it
  plan=()
  run_tests "$@"
}
