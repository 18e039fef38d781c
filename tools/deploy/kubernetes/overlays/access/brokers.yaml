# A new cluster begins with this administrator, and with authorization on.
- op: test
  path: /spec/template/spec/initContainers/0/name
  value: begin
- op: add
  path: /spec/template/spec/initContainers/0/env/-
  value:
    name: ADMINISTRATOR
    valueFrom: {configMapKeyRef: {name: barnabas-access, key: administrator}}
- op: add
  path: /spec/template/spec/initContainers/0/args/-
  value: --admin=$(ADMINISTRATOR)
# The variables are appended, because $(NAME) refers only to earlier ones.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: ISSUER
    valueFrom: {configMapKeyRef: {name: barnabas-access, key: issuer}}
# With this audience, neither Kubernetes nor a cluster in another namespace
# accepts the tokens that these brokers receive.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: BARNABAS_CFG_AUTHENTICATION__ISSUERS
    value: >-
      [{issuer: "$(ISSUER)", audience: "barnabas.$(POD_NAMESPACE)",
      prefix: "k8s:", groups_claim: "/kubernetes.io/namespace",
      keys_url: "https://kubernetes.default.svc/openid/v1/jwks",
      ca_file: /etc/barnabas-issuer/ca.crt,
      bearer_file: /etc/barnabas-issuer/token}]
- op: add
  path: /spec/template/spec/containers/0/env/-
  value: {name: BARNABAS_CFG_AUTHENTICATION__PASSWORDS, value: "true"}
# The broker reads the keys with a token of its own.
- op: add
  path: /spec/template/spec/serviceAccountName
  value: barnabas-broker
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: {name: issuer, mountPath: /etc/barnabas-issuer, readOnly: true}
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: issuer
    projected:
      sources:
        - serviceAccountToken: {path: token}
        - configMap:
            name: kube-root-ca.crt
            items: [{key: ca.crt, path: ca.crt}]
