# Workers of the app `shop`, scaled by their work. Set your image, the app's name, the namespace of
# troupe.yml and the address of your Prometheus, then run: kubectl apply -f workers.yml
# The ScaledObject needs KEDA. Without it, remove that object and give the Deployment `replicas`.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-worker}
spec:
  selector: {matchLabels: {app: shop-worker}}
  template:
    metadata: {labels: {app: shop-worker}}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      # Longer than the worker's `grace` and the 10 s in which it returns its last results.
      terminationGracePeriodSeconds: 30
      securityContext: {runAsNonRoot: true, runAsUser: 10001, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: shop-worker}}
      containers:
        - name: worker
          image: registry.example.com/shop:1
          env:
            - name: TROUPE_ENDPOINTS
              value: troupe-0.troupe-nodes:8101,troupe-1.troupe-nodes:8101,troupe-2.troupe-nodes:8101
            - {name: TROUPE_READY_FILE, value: /tmp/ready}
            - {name: TROUPE_TLS_AUTHORITY, value: /etc/troupe/tls/authority.pem}
          # This Secret has TROUPE_USER and TROUPE_PASSWORD.
          envFrom:
            - secretRef: {name: shop-worker}
          readinessProbe:
            exec: {command: [test, -e, /tmp/ready]}
            periodSeconds: 5
          # A worker uses one core.
          resources:
            requests: {cpu: "1", memory: 512Mi}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
      volumes:
        # Only the CA's certificate: the Secret also has the nodes' keys.
        - name: tls
          secret: {secretName: troupe-tls, items: [{key: authority.pem, path: authority.pem}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop-worker}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: shop-worker}}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: shop-worker}
spec:
  scaleTargetRef: {name: shop-worker}
  # Not 0, because a query fails while no worker runs.
  minReplicaCount: 2
  maxReplicaCount: 20
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        # Replace `default`; the empty alternative is for a scrape job that sets no namespace. If
        # several clusters match, KEDA gets several values and reports an error.
        query: sum by (job, cluster, namespace) (troupe_app_worker_demand{app="shop",namespace=~"default|"})
        # An idle app reports 0. No value means that scraping has failed, which must not stop workers.
        ignoreNullValues: "false"
        # The actors and runs that one worker should have at once.
        threshold: "50"
