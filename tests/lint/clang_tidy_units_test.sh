#!/usr/bin/env bash
# clang_tidy.py finds a mistake in each of two sources that do not compile in one
# translation unit, reports one that does not compile at all, and accepts a good
# one.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lint.sh"
need clang-tidy-14 --full

cd "$TEST_TMPDIR"
cp "$TREE/.clang-tidy" .
# The sources define std::move, because a library header takes seconds to check.
for name in one two; do
  cat > "$name.cc" <<END
namespace std { template <typename T> T&& move(T& t) { return (T&&)t; } }
namespace {
struct Text { Text(); Text(Text&&) noexcept; int size; };
int Join(Text text) {
  Text other = std::move(text);
  return other.size + text.size;  // used after it was moved
}
}  // namespace
int Use_$name() { return Join({}); }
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

# fails_twice PATTERN FILE…: the finding is reported, and leaves no receipt.
fails_twice() {
  for _ in 1 2; do
    if check --cache cache "${@:2}" > found || ! grep -q "$1" found; then
      echo "clang_tidy.py does not fail with $1" >&2
      exit 1
    fi
  done
}
echo '#include "absent.h"' > incomplete.cc
fails_twice 'incomplete.cc:1:.*file not found' incomplete.cc
echo 'inline double Half(int n) { return 1.0 * (n / 2); }' > half.h
fails_twice 'half.h:1:.*bugprone-integer-division' half.h

# The finding in this header needs the source that instantiates the template.
cat > ratio.h <<END
#pragma once
template <typename T> double Ratio(T a, T b) { return 1.0 * (a / b); }
END
printf '#include "ratio.h"\ndouble Third() { return Ratio(1, 3); }\n' > third.cc
fails_twice 'ratio.h:2:.*bugprone-integer-division' ratio.h third.cc

echo 'int __reserved;' > reserved.cc
fails_twice 'reserved.cc:1:.*reserved-identifier' --fast reserved.cc

# Programs share a unit.
echo 'int main() { return 0; }' | tee first.cc > second.cc
check first.cc second.cc > found
grep -q '^Unit of 2 files' found
