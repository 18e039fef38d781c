#!/usr/bin/env bash
# clang_tidy.py finds a mistake in each of two sources that do not compile in one
# translation unit, reports one that does not compile at all, and accepts a good
# one.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
need clang-tidy-14

cd "$TEST_TMPDIR"
cp "$TREE/.clang-tidy" .
for name in one two; do
  cat > "$name.cc" <<END
#include <string>
#include <utility>
namespace {
std::string Join(std::string text) {
  std::string other = std::move(text);
  return other + text;  // used after it was moved
}
}  // namespace
std::string Use_$name() { return Join("$name"); }
END
done
echo 'int Good() { return 1; }' > good.cc
echo 'int Broken() { return missing; }' > broken.cc

check() { python3 -B "$TREE/tests/lint/clang_tidy.py" "$@"; }

check good.cc
if check one.cc good.cc broken.cc two.cc > found; then
  echo "clang_tidy.py accepted bad files" >&2
  exit 1
fi
cat found
grep -q 'one.cc:6:.*bugprone-use-after-move' found
grep -q 'two.cc:6:.*bugprone-use-after-move' found
grep -q 'broken.cc:1:.*error: use of undeclared' found

# A file that has passed is checked again only after a change.
check --cache cache good.cc one.cc > found || true
check --cache cache good.cc one.cc > found || true
grep -q '^1 of 2 files' found
grep -q 'one.cc:6:.*bugprone-use-after-move' found
cp two.cc good.cc
check --cache cache good.cc > found || true
grep -q 'good.cc:6:.*bugprone-use-after-move' found
