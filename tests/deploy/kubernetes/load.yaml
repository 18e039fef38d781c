# The application: it produces until SIGTERM, and then reads all records back.
apiVersion: v1
kind: Pod
metadata:
  name: load
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 240
  securityContext:
    runAsNonRoot: true
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: load
      image: IMAGE
      command: [barnabas, bench, produce, load, --verify, --acks=all,
        --rate=1000, --duration=50m, --output=json, --bootstrap=barnabas:9292,
        --cacert=/tls/ca.crt, --cert=/tls/tls.crt, --key=/tls/tls.key]
      resources:
        requests: {cpu: 200m}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: tls, mountPath: /tls}
  volumes:
    - name: tls
      secret: {secretName: shop-tls}
