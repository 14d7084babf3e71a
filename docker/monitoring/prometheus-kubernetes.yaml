# Scrapes the nodes that docker/kubernetes deploys (docs/operate/kubernetes.md). Copy the job into your Prometheus configuration, and keep
# its name, which the alerts and the dashboard use. Prometheus must be allowed to list and watch the namespace's pods.
scrape_configs:
  - job_name: akkakv
    kubernetes_sd_configs:
      - role: pod
        namespaces: { names: [akkakv] }
    # Remove this section if the nodes do not use TLS. Pods are scraped by IP address, which is not in their certificate.
    tls_config:
      ca_file: /etc/prometheus/akkakv/ca.crt
      server_name: akkakv.akkakv.svc
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name]
        regex: akkakv;metrics
        action: keep
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme]
        regex: (https)
        target_label: __scheme__
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      # Unlike its address, a node's name survives a restart.
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
