# The overlay tls with listeners for clients outside the Kubernetes cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../tls
components:
  - ../../components/external
