apiVersion: batch/v1
kind: Job
metadata:
  name: barnabas-begin
spec:
  template:
    spec:
      containers:
        - name: begin
          volumeMounts:
            - {name: tls, mountPath: /etc/barnabas-tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: barnabas-tls, defaultMode: 0440}
