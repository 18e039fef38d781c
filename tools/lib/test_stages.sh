# Runs the stages of tools/test, and collects their times and results. Call
# begin_stages first and finish last. A failed stage does not end the command.
# The array `options` has the user's options for Bazel.

source "$ROOT/tools/lib/output_base.sh"

options=()
stage_folder='' installer='' last_failed='' remarks=''
summary_options=()
event_files=()

begin_stages() {
  stage_folder=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-test.XXXXXX")
  trap end_stages EXIT
  # Bazel handles Ctrl-C itself, so bash would go on with the next stage.
  trap 'exit 130' INT
}

end_stages() {
  if [ -n "$installer" ] && kill -- "-$installer" 2> /dev/null; then
    wait "$installer" 2> /dev/null || true
  fi
  # SIGTERM reaches only this script, so Bazel may still run.
  local job
  for job in $(jobs -pr); do kill "$job" 2> /dev/null || true; done
  rm -rf "$stage_folder"
}

# stage NAME COMMAND…: the time of NAME counts from the end of the stage before.
stage() {
  if ! "${@:2}" >&2; then
    last_failed=$1
    summary_options+=(--failed "$1")
  fi
  summary_options+=(--time "$1" "$SECONDS")
  SECONDS=0
}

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

# set_up OPTION: runs tools/setup, and records the output base for .ci/run.
set_up() {
  stage setup "$ROOT/tools/setup" "$1"
  if has_failed; then finish "No test ran."; fi
  hold_output_base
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
  stage "$1, building" bazel_ build --keep_going "${options[@]}" "${@:2}"
}

# run_tests NAME WORD…: tests with real processes mostly wait, so three of them
# share a core. A test that computes has the tag cpu:3.
run_tests() {
  say "Testing ${*:2}"
  event_files+=("$stage_folder/$1")
  # Bazel's advice to shorten timeouts goes into the summary that it omits.
  stage "$1" bazel_ test --keep_going --test_summary=none \
    --test_verbose_timeout_warnings --jobs=24 --local_cpu_resources='HOST_CPUS*3' \
    --build_event_json_file="${event_files[-1]}" "${options[@]}" "${@:2}"
}

# build_and_test NAME WORD…: a compiler needs a whole core, so the build ends
# before the tests begin.
build_and_test() {
  build "$@"
  run_tests "$@"
}

# set_up_during COMMAND…: runs `tools/setup --full` beside the command, because
# downloads mostly wait.
set_up_during() {
  local log=$stage_folder/setup.log
  # sudo may ask for a password, which needs the terminal.
  if [ "$(id -u)" -ne 0 ]; then set_up --full; fi
  setsid "$ROOT/tools/setup" --full < /dev/null > "$log" 2>&1 &
  installer=$!
  "$@"
  tail -n +1 --follow --sleep-interval=0.2 --pid="$installer" "$log" >&2
  stage "setup, after the build" wait "$installer"
  installer=''
}
