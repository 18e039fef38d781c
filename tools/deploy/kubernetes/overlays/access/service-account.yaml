# It needs no role: every service account may read the keys of the issuer.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: barnabas-broker
  labels:
    app.kubernetes.io/name: barnabas
automountServiceAccountToken: false
