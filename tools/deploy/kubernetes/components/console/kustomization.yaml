# Adds a shared console to the overlay access, or to one that builds on it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - console.yaml
# The console runs the image of the brokers.
replacements:
  - source:
      kind: StatefulSet
      name: barnabas-broker
      fieldPath: spec.template.spec.containers.0.image
    targets:
      - select: {kind: Deployment, name: barnabas-console}
        fieldPaths: [spec.template.spec.containers.0.image]
