# Evictions take one controller and one broker at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: barnabas-controller
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: controller
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: barnabas
      app.kubernetes.io/component: controller
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: barnabas-broker
  labels:
    app.kubernetes.io/name: barnabas
    app.kubernetes.io/component: broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: barnabas
      app.kubernetes.io/component: broker
