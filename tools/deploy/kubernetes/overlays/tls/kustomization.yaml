# Three controllers and three brokers with TLS and client certificates. Create
# the ConfigMap barnabas-cluster and the Secret barnabas-tls first, as
# docs/kubernetes.md shows.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
configMapGenerator:
  - name: barnabas-environment
    behavior: merge
    literals:
      - BARNABAS_CFG_TLS__FOLDER=/etc/barnabas-tls
      # For `kubectl exec POD -- barnabas`.
      - BARNABAS_CACERT=/etc/barnabas-tls/ca.crt
      - BARNABAS_CERT=/etc/barnabas-tls/tls.crt
      - BARNABAS_KEY=/etc/barnabas-tls/tls.key
patches:
  - path: controllers.yaml
  - path: brokers.yaml
