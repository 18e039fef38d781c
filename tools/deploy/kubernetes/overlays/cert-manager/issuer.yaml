# A private CA for this cluster. Another issuer works too if it writes ca.crt
# and permits URIs and client authentication.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: barnabas-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: barnabas-ca
spec:
  secretName: barnabas-ca
  issuerRef: {kind: Issuer, name: barnabas-self-signed}
  isCA: true
  commonName: barnabas-ca
  duration: 87600h
  # With the same key, issued certificates stay valid when the CA is renewed.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: barnabas-ca
spec:
  ca: {secretName: barnabas-ca}
