# Lets several clones use one output base of Bazel, one after the other.
#
# Bazel 4 does not renew the links to the files of a test when the workspace
# changes. A test would then read the other clone. The file `clone` in the output
# base therefore names the clone of these links, and its users hold a lock on it.

# forget_links BASE: makes Bazel write the links again.
forget_links() {
  local folder
  for folder in "$1"/execroot/*/bazel-out; do
    [ ! -d "$folder" ] ||
      find "$folder" -name '*.runfiles' -prune -o \
        '(' -name '*.runfiles_manifest' -o -lname '/*' ! -lname "$1*" ')' \
        -exec rm -f {} +
  done
  : > "$1/clone"
}

# use_output_base BASE: this command and its children use BASE until they end.
use_output_base() {
  export BARNABAS_OUTPUT_BASE=$1
  mkdir -p "$1"
  exec 9>> "$1/clone"
  flock --shared 9
  [ "$(< "$1/clone")" != "$ROOT" ] || return 0
  flock --nonblock 9 || {
    say "Waiting for the tests in $(< "$1/clone"), which use $1"
    flock 9
  }
  forget_links "$1"
  printf '%s\n' "$ROOT" > "$1/clone"
  flock --shared 9
}

# hold_output_base: no other clone borrows the base until this command ends.
hold_output_base() {
  local base
  base=${BARNABAS_OUTPUT_BASE:-$(bazel_answer info output_base)}
  use_output_base "$base"
}

# is_idle BASE: whether no command of tools/ uses it.
is_idle() { [ -f "$1/clone" ] && flock --nonblock "$1/clone" true; }
