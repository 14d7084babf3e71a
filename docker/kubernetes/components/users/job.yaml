# Creates the user "root" if it does not exist, and enforces access control, which an existing cluster may not do yet.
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
          args:
            - |
              until akkakv ready; do sleep 2; done
              akkakv user list --json | grep -q '"name": *"root"' || akkakv user add root --password-file /secret/password
              akkakv user grant root admin
              akkakv user mode enforced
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
