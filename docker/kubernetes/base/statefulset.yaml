apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  serviceName: akkakv-nodes
  # Do not set "replicas" here or in an overlay: every apply would reset it and remove nodes that an operator or the autoscaler added. A new
  # StatefulSet has one pod, which starts the others (docs/operate/kubernetes.md).
  #
  # Pods start in parallel, because the first ring waits for akkakv.cluster.expect nodes. With this policy, only guard.yaml keeps
  # a rollout from restarting a pod while another is down.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A ready pod and its peers can reach each other. Wait a little before restarting the next, because clients poll for endpoints.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: akkakv
  # Keep a deleted pod's volume, so that its replica can return. A node gives up its data only by leaving the ring.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  template:
    metadata:
      labels:
        app.kubernetes.io/name: akkakv
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
        prometheus.io/path: /metrics
        prometheus.io/scheme: https
    spec:
      serviceAccountName: akkakv
      # The token grants only the permissions in rbac.yaml.
      automountServiceAccountToken: true
      # Worst case: akkakv.http.drain-time (5 s), in-flight requests (6 s), leaving the Akka cluster (25 s), then closing the stores. A
      # typical shutdown takes 10 s.
      terminationGracePeriodSeconds: 60
      # Nodes do not use the service variables that Kubernetes would generate, such as AKKAKV_PORT.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Two replicas on one machine fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: akkakv
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: akkakv
      containers:
        - name: akkakv
          image: akkakv:latest
          imagePullPolicy: IfNotPresent
          ports:
            - name: akka
              containerPort: 4053
            - name: lanes
              containerPort: 4063
            - name: http
              containerPort: 8080
            - name: metrics
              containerPort: 9464
          env:
            # The node name is the pod name, which never changes for a volume. A variable can refer only to variables above it.
            - name: AKKAKV__NODE__NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_DOMAIN
              value: akkakv-nodes.$(POD_NAMESPACE).svc.cluster.local
            - name: AKKAKV__REMOTE__PUBLIC_HOST
              value: $(AKKAKV__NODE__NAME).$(POD_DOMAIN)
            # The host names that the node accepts where it checks them, as from a service mesh's sidecar.
            - name: AKKAKV__HTTP__HOSTS
              value: >-
                akkakv, akkakv.$(POD_NAMESPACE), akkakv.$(POD_NAMESPACE).svc, akkakv.$(POD_NAMESPACE).svc.cluster.local,
                akkakv-nodes, akkakv-nodes.$(POD_NAMESPACE), akkakv-nodes.$(POD_NAMESPACE).svc, $(POD_DOMAIN),
                $(AKKAKV__NODE__NAME).akkakv-nodes, $(AKKAKV__NODE__NAME).akkakv-nodes.$(POD_NAMESPACE),
                $(AKKAKV__NODE__NAME).akkakv-nodes.$(POD_NAMESPACE).svc
            # Must be identical on every node, in the same order. Only the first seed can bootstrap the Akka cluster.
            - name: AKKAKV__CLUSTER__SEED_NODES
              value: akkakv-0.$(POD_DOMAIN):4053,akkakv-1.$(POD_DOMAIN):4053,akkakv-2.$(POD_DOMAIN):4053
            - name: AKKAKV__CLUSTER__EXPECT
              value: "3"
            # New pods join the ring automatically. Before you remove a pod, make it leave the ring (docs/operate/kubernetes.md).
            - name: AKKAKV__CLUSTER__AUTO_COMMIT
              value: "on"
            # Lets the first pod of a new StatefulSet start the nodes of the first ring, or the members that its volume lists.
            - name: AKKAKV__AUTOSCALE__PROVIDER
              value: kubernetes
            - name: AKKAKV__AUTOSCALE__KUBERNETES__BOOTSTRAP
              value: "on"
            - name: AKKAKV__REMOTE__TLS__ENABLED
              value: "on"
            - name: AKKAKV__REMOTE__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__REMOTE__TLS__KEY_FILE
              value: /tls/tls.key
            - name: AKKAKV__REMOTE__TLS__AUTHORITIES_FILE
              value: /tls/ca.crt
            - name: AKKAKV__HTTP__TLS__ENABLED
              value: "on"
            - name: AKKAKV__HTTP__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__HTTP__TLS__KEY_FILE
              value: /tls/tls.key
            # Used only with the redis component.
            - name: AKKAKV__REDIS__TLS__ENABLED
              value: "on"
            - name: AKKAKV__REDIS__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__REDIS__TLS__KEY_FILE
              value: /tls/tls.key
            - name: AKKAKV__HTTP__ADMIN_TOKEN
              valueFrom:
                secretKeyRef:
                  name: akkakv-admin
                  key: token
            # For the CLI in this pod.
            - name: AKKAKV_ADMIN_TOKEN
              valueFrom:
                secretKeyRef:
                  name: akkakv-admin
                  key: token
            - name: AKKAKV_SERVERS
              value: https://localhost:8080
            - name: AKKAKV_CA
              value: /tls/ca.crt
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: HTTPS }
            periodSeconds: 1
            timeoutSeconds: 2
            # One slow probe should not shift a node's load to the others. A terminating pod gets no traffic regardless of this probe.
            failureThreshold: 3
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            # For the CLI's large exports and deletions. It has no size limit, because exceeding one would evict the node.
            - name: tmp
              mountPath: /tmp
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: tls
          secret:
            secretName: akkakv-tls
            defaultMode: 288
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
