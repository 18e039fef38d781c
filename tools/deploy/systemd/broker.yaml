# The node file of barnabas-broker(8). As installed, it describes a cluster on
# this machine alone. See /usr/share/doc/barnabas-server/README.md.
node:
  # Unique among the brokers and controllers of the cluster.
  id: 100
  data_dirs: [/var/lib/barnabas/broker]
  # The replicas of a partition are placed in different racks.
  # rack: a

cluster:
  # The same on all nodes. `barnabas storage random-id` prints a new one.
  id: "CLUSTER_ID"
  # ID@HOST:PORT of every controller.
  controllers: ["1@127.0.0.1:9293"]

# Others connect to `advertised`, which equals `bind` unless it is given.
listeners:
  # Producers, consumers and administration.
  client:
    bind: 127.0.0.1:9292
  # The REST API of the schema registry, on port 8081 of the host of `client`.
  # schemas: {}
  # Other brokers.
  peer:
    bind: 127.0.0.1:9295
  # Probes and /metrics.
  http:
    bind: 127.0.0.1:9294

# Addresses other than loopback need TLS, or `insecure: true`. The folder holds
# tls.crt, tls.key and ca.crt.
# tls: {folder: /etc/barnabas/tls}

# The object store for tiered topics and the backup. A folder instead of a
# bucket needs ReadWritePaths in the unit.
# remote:
#   url: s3://BUCKET/PREFIX
#   region: eu-west-1
#   credentials: file:/etc/barnabas/store-keys
