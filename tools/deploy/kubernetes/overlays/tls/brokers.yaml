apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: barnabas-broker
spec:
  template:
    spec:
      initContainers:
        - name: begin
          volumeMounts:
            - {name: tls, mountPath: /etc/barnabas-tls, readOnly: true}
      containers:
        - name: broker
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
