#!/usr/bin/env bash
# New Python sources have type annotations, and mypy accepts them. Tests need
# none.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
source "$(dirname "${BASH_SOURCE[0]}")/new_files.sh"
configured_by
new_scripts .py 'python[0-9.]*' ':!tests/'
need "$PYTHON_TOOLS/bin/mypy"

# Sources import their neighbours by bare name, so each folder is checked with
# itself as the search path. Each folder has its own cache, because modules of
# different folders have equal names. A new cache begins as a copy of the first
# one, so that mypy analyses the standard library only once.
code=0 first_cache=''
while IFS= read -r folder; do
  files=()
  for file in "${FILES[@]}"; do
    path=./$file
    [ "${path%/*}" != "$folder" ] || files+=("$file")
  done
  cache=$HOME/.cache/barnabas/mypy/folder${folder//\//-}
  if [ -d "$first_cache" ] && [ ! -d "$cache" ]; then
    cp -aT "$first_cache" "$cache"
  fi
  first_cache=${first_cache:-$cache}
  MYPYPATH=$folder PYTHONPATH=$PYTHON_TOOLS /usr/bin/python3 -m mypy \
    --config-file= --cache-dir="$cache" \
    --scripts-are-modules --follow-imports=silent \
    --ignore-missing-imports --disallow-untyped-defs --no-error-summary \
    "${files[@]}" || code=1
done < <(dirname "${FILES[@]/#/./}" | sort -u)
exit "$code"
