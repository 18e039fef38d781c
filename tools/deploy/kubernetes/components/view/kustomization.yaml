# Adds the runner of a view. The overlay provides the ConfigMap barnabas-view,
# with the statements in view.sql.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - view.yaml
# The runner uses the image of the brokers.
replacements:
  - source:
      kind: StatefulSet
      name: barnabas-broker
      fieldPath: spec.template.spec.containers.0.image
    targets:
      - select: {kind: Deployment, name: barnabas-view}
        fieldPaths: [spec.template.spec.containers.0.image]
