# A three-node Troupe cluster with TLS and authentication. Clients use https://troupe:8101.
# README.md creates the Secrets that it needs. Read it also before you scale.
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
          image: registry.example.com/troupe:0.7.0
          command:
            - sh
            - -c
            # The first three pods bootstrap the cluster. Further ones wait to be added.
            - >-
              id=$((${POD##*-} + 1)); join=;
              members=1=troupe-0.troupe-nodes:7101,2=troupe-1.troupe-nodes:7101,3=troupe-2.troupe-nodes:7101;
              if [ $id -gt 3 ]; then join=--join; members=$members,$id=$POD.troupe-nodes:7101; fi;
              exec trouped --node-id $id --members $members $join ${ZONE:+--zone $ZONE}
              --listen 0.0.0.0:7101 --http 0.0.0.0:8101
              --http-advertise $POD.troupe-nodes.$NAMESPACE.svc:8101
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # Empty unless Kubernetes copies this label from the node to the pod.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: TROUPE_TLS_MODE, value: all}
            - {name: TROUPE_TLS_AUTHORITY, value: /etc/troupe/tls/authority.pem}
            - {name: TROUPE_TLS_CERTIFICATE, value: /etc/troupe/tls/$(POD).pem}
            - {name: TROUPE_TLS_KEY, value: /etc/troupe/tls/$(POD).key}
            - {name: TROUPE_AUTH, value: "true"}
            - {name: TROUPE_AUTH_IDENTITY_KEY, value: Troupe-Server}
            - name: TROUPE_AUTH_IDENTITY_VALUE
              valueFrom: {secretKeyRef: {name: troupe-auth, key: identity-value}}
            - name: TROUPE_AUTH_TOKEN_KEY
              valueFrom: {secretKeyRef: {name: troupe-auth, key: token-key}}
            # For the preStop hook and kubectl exec. Unlike a variable, a file follows its Secret.
            - {name: TROUPE_TOKEN_FILE, value: /etc/troupe/hook/token}
            - name: TROUPE_ENDPOINTS
              value: troupe-0.troupe-nodes:8101,troupe-1.troupe-nodes:8101,troupe-2.troupe-nodes:8101
          # Prometheus finds /metrics by this name.
          ports:
            - {name: http, containerPort: 8101}
          # A pod is ready before all its replicas have caught up. So the next one waits with its stop.
          lifecycle:
            preStop: {exec: {command: [sh, -c, 'troupectl node can-stop $((${POD##*-} + 1)) --wait 2m']}}
          # The kubelet does not verify certificates.
          startupProbe: {httpGet: {path: /health/live, port: 8101, scheme: HTTPS}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /health/live, port: 8101, scheme: HTTPS}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /health/ready, port: 8101, scheme: HTTPS}, periodSeconds: 2}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
            - {name: hook, mountPath: /etc/troupe/hook, readOnly: true}
      volumes:
        - {name: tls, secret: {secretName: troupe-tls, defaultMode: 0440}}
        # Optional, because only a running cluster can issue the token.
        - {name: hook, secret: {secretName: troupe-hook, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
