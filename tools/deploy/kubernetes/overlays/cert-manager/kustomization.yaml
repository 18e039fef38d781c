# The overlay tls with a certificate that cert-manager issues and renews. The
# certificate contains the namespace and the cluster id, so set both here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: barnabas
resources:
  - ../tls
  - issuer.yaml
  - certificate.yaml
configMapGenerator:
  - name: barnabas-cluster
    # Before the first start, replace it with `barnabas storage random-id`.
    literals: [id=barnabas-cert-managerA]
replacements:
  - source: {kind: ConfigMap, name: barnabas-cluster, fieldPath: data.id}
    targets:
      - select: {kind: Certificate, name: barnabas-node}
        fieldPaths: [spec.uris.0]
        options: {delimiter: /, index: 2}
  - source: {kind: Service, name: barnabas, fieldPath: metadata.namespace}
    targets:
      - select: {kind: Certificate, name: barnabas-node}
        fieldPaths: [spec.dnsNames.0, spec.dnsNames.1]
        options: {delimiter: ., index: 2}
      - select: {kind: Certificate, name: barnabas-node}
        fieldPaths: [spec.dnsNames.2]
        options: {delimiter: ., index: 1}
