# The overlay dev with the runners of the mirror "primary".
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../dev
components:
  - ../../components/mirror
