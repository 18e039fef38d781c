apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: barnabas-broker
spec:
  template:
    spec:
      initContainers:
        - name: format
          resources:
            requests: {cpu: 100m, memory: 256Mi}
      containers:
        - name: broker
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          # The only broker would wait in vain for another replica.
          lifecycle: null
