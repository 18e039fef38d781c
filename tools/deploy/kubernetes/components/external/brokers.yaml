# The variables are appended, because $(NAME) refers only to earlier ones.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: POD_INDEX
    valueFrom:
      fieldRef:
        fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: BARNABAS_CFG_LISTENERS__EXTERNAL__BIND
    value: "[::]:9295"
# The address at which clients reach this pod. This one suits `kubectl
# port-forward` and up to ten brokers. The certificate must cover the host.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: BARNABAS_CFG_LISTENERS__EXTERNAL__ADVERTISED
    value: localhost:1929$(POD_INDEX)
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: external, containerPort: 9295}
# The same for Kafka's clients.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: BARNABAS_CFG_LISTENERS__KAFKA_EXTERNAL__BIND
    value: "[::]:9094"
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: BARNABAS_CFG_LISTENERS__KAFKA_EXTERNAL__ADVERTISED
    value: localhost:1909$(POD_INDEX)
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: kafka-external, containerPort: 9094}
