# Adds listeners for clients outside the Kubernetes cluster to any overlay.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: brokers.yaml
    target: {kind: StatefulSet, name: barnabas-broker}
  - path: network-policy.yaml
    target: {kind: NetworkPolicy, name: barnabas}
