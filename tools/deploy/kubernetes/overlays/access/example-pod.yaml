# An application without a Secret; it is not a part of the overlay. Replace
# NAMESPACE with the namespace of the brokers.
apiVersion: v1
kind: Pod
metadata:
  name: shop
spec:
  serviceAccountName: shop
  automountServiceAccountToken: false
  enableServiceLinks: false
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: shop
      image: barnabas:0.2.0
      command: [barnabas, bench, produce, orders, --rate=10, --duration=10m]
      env:
        - name: BARNABAS_BOOTSTRAP
          value: barnabas.NAMESPACE.svc.cluster.local:9292
        - {name: BARNABAS_CACERT, value: /barnabas/ca.crt}
        - {name: BARNABAS_TOKEN_FILE, value: /barnabas/token}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: barnabas, mountPath: /barnabas, readOnly: true}
  volumes:
    - name: barnabas
      projected:
        sources:
          # Kubernetes replaces the token before it expires.
          - serviceAccountToken:
              path: token
              audience: barnabas.NAMESPACE
              expirationSeconds: 600
          - configMap:
              name: barnabas-ca
              items: [{key: ca.crt, path: ca.crt}]
