# The node file of all brokers. Variables add the cluster id and the names.
node:
  id_base: 100
  data_dirs: [/var/lib/barnabas]
# [::] accepts IPv4 and IPv6.
listeners:
  client:
    bind: "[::]:9292"
  kafka:
    bind: "[::]:9092"
  schemas:
    bind: "[::]:8081"
  peer:
    bind: "[::]:9293"
  http:
    bind: "[::]:9294"
