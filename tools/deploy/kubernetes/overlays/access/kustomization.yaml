# The overlay tls with access rules. Pods log in with their service accounts.
# Create the ConfigMap barnabas-access too, as
# docs/reference/kubernetes-overlays.md shows.
# In an existing cluster, turn authorization on before you apply this overlay.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../tls
  - service-account.yaml
patches:
  - path: brokers.yaml
    target: {kind: StatefulSet, name: barnabas-broker}
