# The certificate of all nodes. kustomization.yaml fills in the capital words.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: barnabas-node
spec:
  secretName: barnabas-tls
  issuerRef: {kind: Issuer, name: barnabas-ca}
  commonName: barnabas-node
  duration: 2160h
  renewBefore: 720h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [digital signature, server auth, client auth]
  uris:
    - barnabas://CLUSTER_ID/node
  dnsNames:
    - "*.barnabas-controller.NAMESPACE.svc.cluster.local"
    - "*.barnabas-broker.NAMESPACE.svc.cluster.local"
    - barnabas.NAMESPACE.svc.cluster.local
    - barnabas
    - localhost
