# The node file of all brokers. Variables add the cluster id and the names.
node:
  id_base: 100
  data_dirs: [/var/lib/barnabas]
listeners:
  client:
    bind: 0.0.0.0:9292
  peer:
    bind: 0.0.0.0:9293
  http:
    bind: 0.0.0.0:9294
