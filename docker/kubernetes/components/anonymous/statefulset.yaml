apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    spec:
      containers:
        - name: akkakv
          env:
            - name: AKKAKV__SECURITY__ALLOW_ANONYMOUS
              value: "on"
            # Without the secret, each node writes a token of its own to the file, for the CLI in its pod.
            - name: AKKAKV__HTTP__ADMIN_TOKEN
              valueFrom:
                secretKeyRef:
                  name: akkakv-admin
                  key: token
                  optional: true
            - name: AKKAKV_ADMIN_TOKEN
              valueFrom:
                secretKeyRef:
                  name: akkakv-admin
                  key: token
                  optional: true
            - name: AKKAKV_ADMIN_TOKEN_FILE
              value: /data/admin-token
