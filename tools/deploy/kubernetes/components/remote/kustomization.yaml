# Gives the brokers of any overlay the object store that the Secret
# barnabas-store describes. See docs/reference/object-store.md#kubernetes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: barnabas-broker}
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/envFrom/-
        value: {secretRef: {name: barnabas-store}}
