# Empty nodes wait for `barnabas cluster restore`, and begin no new cluster.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: barnabas-broker}
      spec:
        template:
          spec:
            initContainers:
              # Overlays may append further flags of `quorum begin`.
              - {name: begin, args: [--help]}
