# The node file of all controllers. Variables add the cluster id and the names.
node:
  id_base: 1
  data_dir: /var/lib/barnabas
listeners:
  peer:
    bind: 0.0.0.0:9293
  http:
    bind: 0.0.0.0:9294
