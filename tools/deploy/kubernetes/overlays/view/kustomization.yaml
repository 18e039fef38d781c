# The overlay dev with the runner of a view. It needs the topic clicks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../dev
components:
  - ../../components/view
# The generated name depends on the content, so a change restarts the runner.
configMapGenerator:
  - name: barnabas-view
    files: [view.sql]
