#!/usr/bin/env bash
# Runs manifests_test.py with the schemas, and with a network and a host name of
# its own, so that the servers can use the ports and names of the manifests.
set -euo pipefail
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
export PYTHONPATH=$HOME/.cache/barnabas/schemas KUBECONFIG=/dev/null
export PATH=$PATH:/usr/sbin:/sbin
# With these settings, a start of kubectl takes a third less CPU time.
export GOGC=400 GOMAXPROCS=1
[ -d "$PYTHONPATH" ] || {
  echo "$PYTHONPATH is missing; run tools/setup --full" >&2
  exit 1
}
PYTHONPATH+=:$here/../..
test=(/usr/bin/python3 -B "$here/manifests_test.py" "$@")
isolate=(unshare --net --uts)
[ "$(id -u)" -eq 0 ] || isolate+=(--map-root-user)
if "${isolate[@]}" true; then
  exec "${isolate[@]}" sh -ec \
    'ip link set lo up; hostname manifests-test; exec "$@"' - "${test[@]}"
fi
echo "NOT CHECKED HERE: settings and probes, which need network namespaces"
exec "${test[@]}"
