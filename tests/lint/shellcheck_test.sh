#!/usr/bin/env bash
# New shell scripts pass shellcheck.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
configured_by
new_scripts .sh '(ba|da)?sh'
need shellcheck
exit_if_passed "${FILES[@]}"

# Paths of sourced files are computed, so shellcheck cannot follow them.
# It therefore takes FILES for a misspelling of files.
shellcheck --norc --shell=bash --exclude=SC1090,SC1091,SC2153 "${FILES[@]}"
remember_pass
