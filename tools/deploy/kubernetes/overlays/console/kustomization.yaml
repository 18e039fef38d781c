# The overlay access with a shared console. It needs the ConfigMap barnabas-ca.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../access
components:
  - ../../components/console
