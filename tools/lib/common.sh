# Functions shared by the commands in tools/. Source it in bash after `set -euo
# pipefail`. It sets ROOT (the workspace) and CACHE (files kept between runs).

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
CACHE=${HOME:?HOME is not set; set it to a folder you may write to}/.cache/barnabas

# say TEXT…: prints a line of progress on stderr.
say() { printf '%s\n' "$*" >&2; }

# fail TEXT…: prints an error and ends the command.
fail() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# end_jobs: for the trap on EXIT. SIGTERM reaches only the script, so the program
# that it waits for may still run. That program may also end at any moment.
end_jobs() {
  local job
  for job in $(jobs -pr); do kill "$job" 2> /dev/null || true; done
}

# cpu_seconds: prints how long the cores of this machine have worked. Bazel's
# server is no child of a command, so the times of children would omit it.
cpu_seconds() {
  local user nice system irq soft_irq
  read -r _ user nice system _ _ irq soft_irq _ < /proc/stat
  echo $(((user + nice + system + irq + soft_irq) / 100))
}

# on_terminal: whether stderr is a terminal.
on_terminal() { [ -t 2 ] && [ "${CI:-}" != true ]; }

# on_debian_12: whether this system has the linters in the versions that the
# project uses. The tests of these commands set BARNABAS_OS_RELEASE.
on_debian_12() {
  grep -qsx VERSION_CODENAME=bookworm "${BARNABAS_OS_RELEASE:-/etc/os-release}"
}

# source_revision: prints the commit, with "-dirty" if a tracked file differs.
source_revision() {
  # shellcheck disable=SC2016  # `git archive` replaces this text
  local archived='$Format:%H$'
  if [ -n "${BARNABAS_REVISION:-}" ]; then
    echo "$BARNABAS_REVISION"
  elif [[ $archived != *Format* ]]; then
    echo "${archived:0:12}"
  elif [ ! -e "$ROOT/.git" ] ||
    ! git -C "$ROOT" describe --always --dirty --abbrev=12 --exclude='*'; then
    say 'The commit is unknown, so the revision is "dev"; set BARNABAS_REVISION.'
    echo dev
  fi
}

# bazel_ COMMAND ARGS…: runs Bazel in the workspace, with the output base in
# BARNABAS_OUTPUT_BASE if that is set. On a terminal it updates one progress
# line; in a log it prints a line every 15 seconds.
bazel_() {
  local startup=(${BARNABAS_OUTPUT_BASE:+"--output_base=$BARNABAS_OUTPUT_BASE"})
  local progress=(--color=no --curses=no --show_progress_rate_limit=15)
  if on_terminal; then progress=(); fi
  # The server must not inherit the lock of output_base.sh.
  (cd "$ROOT" && exec bazel "${startup[@]}" "$1" "${progress[@]}" "${@:2}") \
    < /dev/null 9>&-
}

# bazel_answer COMMAND ARGS…: like bazel_, but it prints only results and errors.
bazel_answer() {
  bazel_ "$1" --noshow_progress --ui_event_filters=-info,-debug "${@:2}"
}
