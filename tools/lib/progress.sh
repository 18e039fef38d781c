# Runs the stages of a command with an estimate of its remaining time, and
# chooses how many cores they use. The array `plan` names the stages that have
# not begun, as estimate.py does. The array `options` has the options for Bazel.

plan=() options=() stage_command=()
compilers='' command_began=$EPOCHSECONDS

# count_compilers: sets `compilers` to the number that may run at once.
count_compilers() {
  [ -n "$compilers" ] ||
    compilers=$(/usr/bin/python3 -BS "$ROOT/tools/lib/jobs.py" "${options[@]}") ||
    exit
}

# prepare_stage NAME: removes NAME from the plan, and begins `stage_command`.
prepare_stage() {
  local name later=()
  for name in "${plan[@]}"; do [ "$name" = "$1" ] || later+=("$name"); done
  plan=("${later[@]}")
  count_compilers
  stage_command=(/usr/bin/python3 -BS "$ROOT/tools/lib/progress.py" "--stage=$1"
    "${plan[@]/#/--later=}" "--jobs=$compilers" "--slowness-file=$CACHE/slowness"
    "--elapsed=$((EPOCHSECONDS - command_began))")
}

# with_progress NAME PROGRAM ARGUMENT…
with_progress() {
  # tools/setup may still have to install Python, or to refuse its version.
  if [ -x /usr/bin/python3 ] &&
    /usr/bin/python3 -Sc 'import sys; sys.exit(sys.version_info < (3, 11))'; then
    prepare_stage "$1"
    "${stage_command[@]}" -- "${@:2}"
  else
    "${@:2}"
  fi
}

# prepare_bazel NAME build|test WORD…: sets `stage_command`.
prepare_bazel() {
  local colour=no profile=$ROOT/out/profiles/${1//, /-}.json.gz
  local word others=()
  prepare_stage "$1"
  if on_terminal; then colour=yes stage_command+=(--redraw); fi
  mkdir -p "${profile%/*}"
  stage_command+=(--bazel -- env -C "$ROOT" bazel
    "--output_base=$BARNABAS_OUTPUT_BASE"
    "$2" "--color=$colour" --curses=yes --terminal_columns=1000
    --ui_actions_shown=1000 --show_progress_rate_limit=1 "--profile=$profile")
  # A configuration overrides the options before it, so it comes first.
  for word in "${@:3}"; do
    case $word in
      --config=*) stage_command+=("$word") ;;
      *) others+=("$word") ;;
    esac
  done
  if [ "$2" = build ]; then
    # The resources limit the compilers. With this many jobs, Bazel looks up all
    # actions in its caches at once, and its status lists the remaining work.
    stage_command+=("--local_cpu_resources=$compilers" "${options[@]}"
      "--jobs=$((compilers + 200))")
  else
    # Tests with real processes mostly wait, so three of them share a core. A
    # test that computes has the tag cpu:3.
    stage_command+=("--local_cpu_resources=$((compilers * 3))"
      "--jobs=$((compilers * 3 + 18))" "${options[@]}")
  fi
  stage_command+=("${others[@]}")
}

# bazel_with_progress NAME build|test WORD…: call hold_output_base first.
bazel_with_progress() {
  prepare_bazel "$@"
  "${stage_command[@]}" < /dev/null >&2 9>&-
}
