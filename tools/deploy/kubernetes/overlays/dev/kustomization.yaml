# One controller and one broker without encryption, for trying Barnabas.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/external
replicas:
  - {name: barnabas-controller, count: 1}
  - {name: barnabas-broker, count: 1}
configMapGenerator:
  - name: barnabas-cluster
    literals:
      - id=barnabas-developmentAA
      - controllers=1@barnabas-controller-0.barnabas-controller.$(DOMAIN):9293
  - name: barnabas-environment
    behavior: merge
    literals: [BARNABAS_CFG_INSECURE=true]
patches:
  - path: brokers.yaml
# Copies the list of controllers above into all containers.
replacements:
  - source: {kind: ConfigMap, name: barnabas-cluster, fieldPath: data.controllers}
    targets:
      - select: {kind: StatefulSet}
        fieldPaths:
          - spec.template.spec.initContainers.0.env.[name=BARNABAS_CFG_CLUSTER__CONTROLLERS].value
          - spec.template.spec.containers.0.env.[name=BARNABAS_CFG_CLUSTER__CONTROLLERS].value
      - select: {kind: StatefulSet, name: barnabas-broker}
        fieldPaths:
          - spec.template.spec.initContainers.1.env.[name=BARNABAS_CFG_CLUSTER__CONTROLLERS].value
