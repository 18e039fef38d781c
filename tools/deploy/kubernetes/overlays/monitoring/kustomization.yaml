# The overlay tls with alerts and dashboards, for the Prometheus Operator and
# Grafana. Create the Secret barnabas-monitoring-tls first, as README.md shows.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../tls
  - pod-monitor.yaml
  - alerts.yaml
  - dashboards.yaml
