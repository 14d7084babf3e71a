apiVersion: batch/v1
kind: CronJob
metadata:
  name: akkakv-backup
  labels:
    app.kubernetes.io/name: akkakv-backup
spec:
  # Every six hours. With --keep 28, the backups cover one week.
  schedule: "17 */6 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      # A hung run would block all later ones. The next run resumes a backup that was interrupted.
      activeDeadlineSeconds: 18000
      backoffLimit: 6
      # Exit code 7 means a partial backup. Each retry would only add another one.
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes:
              operator: In
              values: [7]
      template:
        metadata:
          labels:
            # Not "akkakv", which the nodes' services, disruption budget and anti-affinity select.
            app.kubernetes.io/name: akkakv-backup
            # Admitted by the network policy.
            akkakv-client: "true"
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1654
            runAsGroup: 1654
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: akkakv:latest
              imagePullPolicy: IfNotPresent
              args: ["backup", "create", "$(BACKUP_TARGET)", "--keep", "28"]
              # AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION, and AWS_ENDPOINT_URL for a service other than Amazon S3.
              envFrom:
                - secretRef:
                    name: akkakv-backup
              env:
                # s3://bucket/prefix
                - name: BACKUP_TARGET
                  valueFrom:
                    secretKeyRef:
                      name: akkakv-backup
                      key: BACKUP_TARGET
                - name: POD_NAMESPACE
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.namespace
                - name: AKKAKV_SERVERS
                  value: https://akkakv.$(POD_NAMESPACE).svc:8080
                - name: AKKAKV_CA
                  value: /tls/ca.crt
                - name: AKKAKV_ADMIN_TOKEN
                  valueFrom:
                    secretKeyRef:
                      name: akkakv-admin
                      key: token
              resources:
                requests:
                  cpu: 500m
                  memory: 512Mi
                limits:
                  memory: 1Gi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: ["ALL"]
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
