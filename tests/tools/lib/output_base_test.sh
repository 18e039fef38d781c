#!/usr/bin/env bash
# With a shared output base, a test reads the files of the clone that runs it.
set -euo pipefail
tree=$(realpath "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../..")
folder=$(mktemp -d)
trap 'chmod -R u+w "$folder"; rm -rf "$folder"' EXIT

for clone in first second; do
  mkdir "$folder/$clone"
  (cd "$tree" && cp -r --parents WORKSPACE tools/{bazel,lib} "$folder/$clone")
  cd "$folder/$clone"
  echo 'sh_test(name = "a", srcs = ["a.sh"], tags = ["external", "local"])' > BUILD
  printf '#!/bin/sh\nreadlink -f a a.sh\n' > a.sh
  chmod +x a.sh
  (
    source tools/lib/common.sh
    source tools/lib/output_base.sh
    use_output_base "$folder/base"
    if is_idle "$folder/base"; then fail "a used output base counts as idle"; fi
    bazel --batch --host_jvm_args=-XX:TieredStopAtLevel=1 \
      "--output_base=$BARNABAS_OUTPUT_BASE" test --test_output=all //:a > printed
    [ "$(grep -c "/$clone/a.sh" printed)" = 2 ] ||
      fail "$clone has read another clone"
  )
done
