apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: barnabas
  labels:
    app.kubernetes.io/name: barnabas
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: barnabas
  podMetricsEndpoints:
    - port: http
      interval: 15s
      scheme: https
      tlsConfig:
        # Prometheus connects to the addresses of pods, which no certificate
        # covers.
        serverName: barnabas
        ca:
          secret: {name: barnabas-monitoring-tls, key: ca.crt}
        cert:
          secret: {name: barnabas-monitoring-tls, key: tls.crt}
        keySecret: {name: barnabas-monitoring-tls, key: tls.key}
      # The labels that alerts and dashboards use.
      relabelings:
        - targetLabel: job
          replacement: barnabas
        - targetLabel: barnabas_cluster
          sourceLabels: [__meta_kubernetes_namespace]
        # For rules and dashboards of users. Remove it if Prometheus has an
        # external label with this name.
        - targetLabel: cluster
          sourceLabels: [__meta_kubernetes_namespace]
        # Unlike the address, the name stays the same after a restart.
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
