# A three-node Troupe cluster. Push the image of ../Containerfile to your registry, then run:
# kubectl apply -f troupe.yml
# Clients use troupe:8101. Every pod has full access until you apply tls.yml and auth.yml.
# Read README.md before you scale.
apiVersion: v1
kind: Service
metadata: {name: troupe}
spec:
  selector: {app: troupe}
  ports:
    - {name: http, port: 8101}
    # Istio would proxy a port named grpc as HTTP/2, and split a client's connection.
    - {name: tcp-grpc, port: 9101}
---
# Only for Nacos clients. Without a quorum no pod is ready, but each still serves ephemeral instances
# and configurations.
apiVersion: v1
kind: Service
metadata: {name: troupe-nacos}
spec:
  publishNotReadyAddresses: true
  selector: {app: troupe}
  ports:
    - {name: http, port: 8101}
    - {name: tcp-grpc, port: 9101}
---
apiVersion: v1
kind: Service
metadata: {name: troupe-nodes}
spec:
  clusterIP: None
  # Nodes must resolve each other before they can become ready.
  publishNotReadyAddresses: true
  selector: {app: troupe}
  ports:
    - {name: peers, port: 7101}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: troupe}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: troupe}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: troupe}
spec:
  serviceName: troupe-nodes
  # Scale here. Applying this file undoes any other change of the number.
  replicas: 3
  # The second pod must not wait for the first to be ready.
  podManagementPolicy: Parallel
  # A wrong number of replicas then stops pods, but loses no data.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector: {matchLabels: {app: troupe}}
  template:
    metadata: {labels: {app: troupe}}
    spec:
      # Service links would set variables such as TROUPE_PORT, which look like misspelt settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The preStop hook's 2 minutes, and 30 s to stop.
      terminationGracePeriodSeconds: 150
      securityContext: {runAsNonRoot: true, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: troupe}}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: troupe}}
      containers:
        - name: troupe
          image: registry.example.com/troupe:0.6.0
          command:
            - sh
            - -c
            # The first three pods bootstrap the cluster. Further ones wait to be added.
            - >-
              id=$((${POD##*-} + 1)); join=;
              members=1=troupe-0.troupe-nodes:7101,2=troupe-1.troupe-nodes:7101,3=troupe-2.troupe-nodes:7101;
              if [ $id -gt 3 ]; then join=--join; members=$members,$id=$POD.troupe-nodes:7101; fi;
              exec trouped --node-id $id --members $members $join ${ZONE:+--zone $ZONE}
              --listen 0.0.0.0:7101 --http 0.0.0.0:8101 --insecure-listen
              --http-advertise $POD.troupe-nodes.$NAMESPACE.svc:8101
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # Empty unless Kubernetes copies this label from the node to the pod.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # For: kubectl exec troupe-0 -- troupectl status
            - name: TROUPE_ENDPOINTS
              value: troupe-0.troupe-nodes:8101,troupe-1.troupe-nodes:8101,troupe-2.troupe-nodes:8101
          # Prometheus finds /metrics by this name.
          ports:
            - {name: http, containerPort: 8101}
          # A pod is ready before all its replicas have caught up. So the next one waits with its stop.
          lifecycle:
            preStop: {exec: {command: [sh, -c, 'troupectl node can-stop $((${POD##*-} + 1)) --wait 2m']}}
          # With TLS, these need scheme: HTTPS, which tls.yml sets.
          startupProbe: {httpGet: {path: /health/live, port: 8101}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /health/live, port: 8101}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /health/ready, port: 8101}, periodSeconds: 2}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
