apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: barnabas-broker
spec:
  template:
    spec:
      initContainers:
        - name: begin
          resources:
            requests: {cpu: 100m, memory: 256Mi}
        - name: format
          resources:
            requests: {cpu: 100m, memory: 256Mi}
      containers:
        - name: broker
          resources:
            requests: {cpu: 100m, memory: 256Mi}
