apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: barnabas
  labels:
    app.kubernetes.io/name: barnabas
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: barnabas
  policyTypes: [Ingress]
  ingress:
    # Add `from` here to admit only some clients.
    - ports:
        - port: client
        - port: kafka
        - port: schemas
        - port: http
    # Nodes reach each other on all ports. Controllers connect to brokers too: a
    # refused connection shows them that the process has ended.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: barnabas
