# Adds two runners of a mirror. They need the Secret barnabas-mirror, with the
# login at the source in source.properties, and with the files that it names.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - mirror.yaml
# The runners use the image of the brokers.
replacements:
  - source:
      kind: StatefulSet
      name: barnabas-broker
      fieldPath: spec.template.spec.containers.0.image
    targets:
      - select: {kind: Deployment, name: barnabas-mirror}
        fieldPaths: [spec.template.spec.containers.0.image]
