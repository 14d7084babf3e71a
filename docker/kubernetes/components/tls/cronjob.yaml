apiVersion: batch/v1
kind: CronJob
metadata:
  name: akkakv-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: backup
              env:
                # Repeated, because a patch's variables come first and a variable can refer only to earlier ones.
                - name: POD_NAMESPACE
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.namespace
                - name: AKKAKV_SERVERS
                  value: https://akkakv.$(POD_NAMESPACE).svc:8080
                - name: AKKAKV_CA
                  value: /tls/ca.crt
              volumeMounts:
                - name: tls
                  mountPath: /tls
                  readOnly: true
          volumes:
            # Only the CA certificate. The secret's key would let this pod act as a node.
            - name: tls
              secret:
                secretName: akkakv-tls
                items: [{ key: ca.crt, path: ca.crt }]
