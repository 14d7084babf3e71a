# Creates the user "root" if it does not exist. A new cluster requires logins from its start. The job never changes the access mode, because
# that would lock out the clients of a cluster that is still open.
apiVersion: batch/v1
kind: Job
metadata:
  name: akkakv-users
  namespace: akkakv
  labels:
    app.kubernetes.io/name: akkakv-users
  annotations:
    # Argo CD would otherwise create the job again whenever it has been deleted.
    argocd.argoproj.io/hook: PostSync
spec:
  # A job's image cannot change, so the job must be gone before an upgrade is applied. The next apply creates and runs it again.
  ttlSecondsAfterFinished: 60
  activeDeadlineSeconds: 3600
  backoffLimit: 10
  template:
    metadata:
      labels:
        # Not "akkakv", which the nodes' services, disruption budget and anti-affinity select.
        app.kubernetes.io/name: akkakv-users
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
        fsGroup: 1654
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: users
          image: akkakv:latest
          imagePullPolicy: IfNotPresent
          command: ["sh", "-ec"]
          # During an upgrade, nodes of 0.5.0 reject --all, so such a grant is repeated until it reaches an upgraded node.
          args:
            - |
              until akkakv ready; do sleep 2; done
              akkakv user list --json | grep -q '"name": *"root"' || akkakv user add root --password-file /secret/password
              until akkakv user grant root admin --all; do sleep 2; done
          env:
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
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: password
              mountPath: /secret
              readOnly: true
      volumes:
        # Only the CA certificate. The secret's key would let this pod act as a node.
        - name: tls
          secret:
            secretName: akkakv-tls
            items: [{ key: ca.crt, path: ca.crt }]
        - name: password
          secret:
            secretName: akkakv-root
            defaultMode: 288
