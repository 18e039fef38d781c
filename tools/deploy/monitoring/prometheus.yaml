# A configuration of Prometheus for one Barnabas cluster. Paths are relative to
# this file.
global:
  # The alerts need intervals of at most 30 s.
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # Alerts and dashboards select this name.
  - job_name: barnabas
    # Remove `scheme` and `tls_config` if the cluster has no TLS.
    scheme: https
    tls_config:
      ca_file: prometheus-tls/ca.crt
      cert_file: prometheus-tls/tls.crt
      key_file: prometheus-tls/tls.key
    static_configs:
      # The HTTP listeners of all brokers and all controllers.
      - targets: ["localhost:9294", "localhost:9296"]
        labels: {barnabas_cluster: main}
