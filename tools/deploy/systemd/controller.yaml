# The node file of barnabas-controller(8). As installed, it describes a cluster
# on this machine alone. See /usr/share/doc/barnabas-server/README.md.
node:
  # Unique among the brokers and controllers of the cluster.
  id: 1
  data_dir: /var/lib/barnabas/controller

cluster:
  # The same on all nodes. `barnabas storage random-id` prints a new one.
  id: "CLUSTER_ID"
  # ID@HOST:PORT of every controller, including this one.
  controllers: ["1@127.0.0.1:9293"]

# Others connect to `advertised`, which equals `bind` unless it is given.
listeners:
  # Brokers, other controllers and administration.
  peer:
    bind: 127.0.0.1:9293
  # Probes and /metrics. A broker on the same machine uses port 9294.
  http:
    bind: 127.0.0.1:9296

# Addresses other than loopback need TLS, or `insecure: true`. The folder holds
# tls.crt, tls.key and ca.crt.
# tls: {folder: /etc/barnabas/tls}
