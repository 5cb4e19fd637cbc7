# A patch that enables authentication in the StatefulSet of troupe.yml; see README.md.
spec:
  template:
    spec:
      containers:
        - name: troupe
          env:
            - {name: TROUPE_AUTH, value: "true"}
            - {name: TROUPE_AUTH_CLIENTS, value: "true"}
            - {name: TROUPE_AUTH_IDENTITY_KEY, value: Troupe-Server}
            - name: TROUPE_AUTH_IDENTITY_VALUE
              valueFrom: {secretKeyRef: {name: troupe-auth, key: identity-value}}
            - name: TROUPE_AUTH_TOKEN_KEY
              valueFrom: {secretKeyRef: {name: troupe-auth, key: token-key}}
            # For the preStop hook and kubectl exec. Unlike a variable, a file follows its Secret.
            - {name: TROUPE_TOKEN_FILE, value: /etc/troupe/hook/token}
          volumeMounts:
            - {name: hook, mountPath: /etc/troupe/hook, readOnly: true}
      volumes:
        - {name: hook, secret: {secretName: troupe-hook, defaultMode: 0440}}
