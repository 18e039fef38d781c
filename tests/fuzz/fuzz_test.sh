#!/usr/bin/env bash
# Runs a fuzz target on its inputs, or fuzzes from them: RUNS times with the
# checked-in seed or, if FUZZ_SECONDS is set, for that time with BARNABAS_SEED.
#
#   fuzz_test.sh PROGRAM NAME replay|RUNS
set -euo pipefail
program=$1 name=$2 runs=$3
shopt -s nullglob
inputs=(tests/fuzz/{corpus,regressions}/"$name"/*)
if [ "$runs" = replay ]; then
  exec "$program" "${inputs[@]}"
fi
seed=$(< tests/harness/seed.txt)
if [ -n "${FUZZ_SECONDS:-}" ]; then
  seed=${BARNABAS_SEED:-$seed}
  limits=(-max_total_time="$FUZZ_SECONDS" -timeout=10)
else
  # The timeout only ends an input that hangs.
  limits=(-runs="$runs" -timeout=60 -purge_allocator_interval=-1)
fi
# libFuzzer has 32 bits for the seed, and replaces 0 by the time.
((seed %= 1 << 32)) || seed=1
# libFuzzer saves an input only if it ends the program.
export UBSAN_OPTIONS="${UBSAN_OPTIONS:-} halt_on_error=1"
# The inputs are listed, because the order in a directory differs between disks.
# In large targets, the entropic schedule would take half of the time.
exec "$program" -seed_inputs="$(IFS=,; echo "${inputs[*]}")" -seed="$seed" \
  "${limits[@]}" -reload=0 -rss_limit_mb=1024 -print_final_stats=1 \
  -entropic=0 -print_funcs=0 \
  -artifact_prefix="${TEST_UNDECLARED_OUTPUTS_DIR:?}/"
