# The job of ../prometheus/kubernetes.yml, for the Prometheus Operator. Apply it in the namespace of
# troupe.yml, with the labels that your Prometheus's podMonitorSelector requires.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: troupe}
spec:
  selector: {matchLabels: {app: troupe}}
  # Names the job `troupe`, after this label of the pods.
  jobLabel: app
  podMetricsEndpoints:
    - port: http
      honorLabels: true
      scheme: https
      tlsConfig: {ca: {secret: {name: troupe-tls, key: authority.pem}}, serverName: troupe}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
