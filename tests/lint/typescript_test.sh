#!/usr/bin/env bash
# The modules of the console have types in JSDoc comments, and TypeScript and
# ESLint accept them. All files of the page together have at most 177 KiB.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
configured_by tests/lint/eslint.json
has_changed 'tools/cli/console/page/*' || exit 0
need /usr/bin/tsc
need "$NPM/eslint"
exit_if_passed tools/cli/console/page

cd "$TREE/tools/cli/console/page"
"$NPM/eslint" --no-eslintrc --config "$TREE/tests/lint/eslint.json" ./*.js
/usr/bin/tsc --noEmit --allowJs --checkJs --strict --noUnusedLocals \
  --noUnusedParameters --allowUnreachableCode false --skipLibCheck \
  --target es2022 --moduleResolution node --lib es2022,dom,dom.iterable ./*.js
[ "$(cat ./* | wc -c)" -le $((177 * 1024)) ] || {
  echo "the files of the page have more than 177 KiB" >&2
  exit 1
}
remember_pass
