# A patch that enables TLS in the StatefulSet of troupe.yml; see README.md.
spec:
  template:
    spec:
      containers:
        - name: troupe
          env:
            # Repeated, because $(POD) must be defined before its use.
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: TROUPE_TLS_MODE, value: all}
            - {name: TROUPE_TLS_AUTHORITY, value: /etc/troupe/tls/authority.pem}
            - {name: TROUPE_TLS_CERTIFICATE, value: /etc/troupe/tls/$(POD).pem}
            - {name: TROUPE_TLS_KEY, value: /etc/troupe/tls/$(POD).key}
          # A node with TLS rejects plain HTTP. The kubelet does not verify certificates.
          startupProbe: {httpGet: {scheme: HTTPS}}
          livenessProbe: {httpGet: {scheme: HTTPS}}
          readinessProbe: {httpGet: {scheme: HTTPS}}
          volumeMounts:
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
      volumes:
        - {name: tls, secret: {secretName: troupe-tls, defaultMode: 0440}}
