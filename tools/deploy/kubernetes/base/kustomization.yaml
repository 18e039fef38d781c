# Three controllers and three brokers. Apply an overlay, not this folder: the
# servers start only with TLS or with `insecure`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - controllers.yaml
  - brokers.yaml
  - services.yaml
  - disruption-budgets.yaml
  - network-policy.yaml
images:
  - name: barnabas
    newName: barnabas
    newTag: 0.2.0
# The generated names depend on the content, so a change restarts the pods.
configMapGenerator:
  - name: barnabas-controller
    files: [config/controller.yaml]
  - name: barnabas-broker
    files: [config/broker.yaml]
  # Variables of all containers.
  - name: barnabas-environment
    literals: [CLUSTER_DOMAIN=cluster.local]
