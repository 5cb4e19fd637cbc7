# A Prometheus job that scrapes the pods of deploy/kubernetes/troupe.yml in every namespace. Add it
# to your `scrape_configs`. Prometheus's service account must be able to list and watch pods.
scrape_configs:
  - job_name: troupe
    kubernetes_sd_configs:
      - role: pod
    # The metrics have their own labels `app`, `node`, `zone` and `version`. Without this, a target
    # label of the same name would replace them.
    honor_labels: true
    # Mount authority.pem from the Secret troupe-tls into Prometheus's pod.
    scheme: https
    tls_config: {ca_file: /etc/prometheus/troupe/authority.pem, server_name: troupe}
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
        regex: troupe;http
        action: keep
      # Each namespace has its own Troupe cluster.
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      # Unlike its address, a pod's name survives a restart.
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
