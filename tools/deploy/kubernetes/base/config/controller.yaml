# The node file of all controllers. Variables add the cluster id and the names.
node:
  id_base: 1
  data_dir: /var/lib/barnabas
# [::] accepts IPv4 and IPv6.
listeners:
  peer:
    bind: "[::]:9293"
  http:
    bind: "[::]:9294"
