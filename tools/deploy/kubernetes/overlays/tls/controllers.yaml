apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: barnabas-controller
spec:
  template:
    spec:
      containers:
        - name: controller
          livenessProbe:
            httpGet: {scheme: HTTPS}
          readinessProbe:
            httpGet: {scheme: HTTPS}
          # No subPath: Kubernetes would not update the files.
          volumeMounts:
            - {name: tls, mountPath: /etc/barnabas-tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: barnabas-tls, defaultMode: 0440}
