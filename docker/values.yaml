# See docs/operate/kubernetes.md.

# The number of nodes in a new cluster, across all zones. The default is 3. No upgrade changes the number of nodes, because a node must
# leave the ring before its pod is removed.
replicaCount: null

# The prefix of all object names. The default is the release name, followed by "-akkakv" unless it already contains that word.
fullnameOverride: ""

image:
  repository: akkakv
  # The default is the chart's appVersion. Quote a tag such as "1.0" or "007", which YAML would read as another number.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Three or more values of the node label topology.kubernetes.io/zone. Each gets a StatefulSet, and the replicas of a key are placed in
# different zones. Without zones, only a cluster of three nodes survives the loss of a zone.
zones: []

# The data center of this release's nodes. Set it before the first start; the default is dc1.
dataCenter: ""
# For a release that joins another's cluster: that cluster's seed nodes, as host:port and in the same order.
seedNodes: []
networkPolicy:
  enabled: true
  # The namespaces whose labeled pods may connect, such as { matchLabels: { team: shop } }. The default is all of them. Pods with the label
  # akkakv-client in the release's own namespace are always admitted.
  namespaceSelector: {}
  # Network policy peers that may reach the HTTP, Redis and lane ports, such as the addresses behind a load balancer.
  extraClients: []
  # Network policy peers that may reach the Akka and lane ports, such as the nodes of another data center: [{ ipBlock: { cidr: ... } }].
  extraPeers: []

# The following values are merged into the nodes' defaults, and null removes a key.
# The defaults are requests of 1 CPU and 1Gi, and a memory limit of 2Gi. The node derives its memory budget from that limit.
resources: {}
extraEnv: []
topologySpreadConstraints: []
# By default, each node needs a machine of its own. The jobs inherit only nodeAffinity.
affinity: {}
# The jobs inherit these.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext: {}
securityContext: {}

# Added to every object. The pods get the labels too.
commonLabels: {}
commonAnnotations: {}

# The nodes' account. The chart lets it read and scale the cluster's StatefulSets.
serviceAccount:
  create: true
  name: ""
  annotations: {}

autoscale:
  enabled: false
  # With zones, use multiples of their number. A change restarts the pods; 'akkakv cluster autoscale' does not.
  least: 3
  most: 9
  # Confirms that the cluster may grow although it has no zones.
  withoutZones: false

storage:
  # The size of each node's volume. The default is the size in the existing StatefulSet, or else 20Gi, or 1Gi with "small".
  size: ""
  className: ""

# Lower resource requirements, and several pods per machine, for kind or minikube.
small: false

tls:
  enabled: true
  # A secret with tls.crt, tls.key and ca.crt, instead of NAME-tls.
  existingSecret: ""
  # Lets cert-manager issue and renew the certificate.
  certManager:
    enabled: false
    # An issuer that serves only this cluster, such as { kind: Issuer, name: shop-ca }. By default, the chart creates a CA.
    issuerRef: {}

adminToken:
  # A secret with the key "token", instead of NAME-admin.
  existingSecret: ""

# Requires clients to log in. It needs TLS. After each installation and upgrade, a job creates the administrator "root" and the applications.
# Like "backup", this section also accepts resources, extraEnv, affinity and the inherited pod values, which then apply only to its job.
users:
  # false sets akkakv.security.allow-anonymous. Before you change it to true, enforce access control, or the rollout stops at its first pod.
  enabled: true
  # A secret with the key "password" for root, instead of NAME-root.
  existingSecret: ""
  # The job adds missing users and sets these grants. It never changes a password, or removes a user or a grant.
  #   applications:
  #     - name: shop
  #       existingSecret: shop-login    # with the key "password"
  #       grants: [{ right: write, prefix: cart/ }, { right: read, all: true }]
  applications: []
  serviceAccount: { create: false, name: "", annotations: {} }
  # A patch for the job, such as { spec: { backoffLimit: 3 } }.
  job: {}

# Generates each of the secrets NAME-admin, NAME-root and NAME-tls that does not exist: true, false or auto. 'helm template' and Argo CD
# cannot see the existing secrets and would replace them, so "auto" generates none there.
secrets:
  generate: auto

redis:
  enabled: false

# Scheduled backups to S3.
backup:
  enabled: false
  # In UTC. The default is every six hours. The job keeps 28 backups.
  schedule: ""
  # s3://bucket/prefix. The default is BACKUP_TARGET in the secret.
  target: ""
  # A secret with the job's environment variables, such as AWS_ACCESS_KEY_ID, instead of NAME-backup. With a target, it is optional.
  existingSecret: ""
  # An account with a role for the bucket, as with the annotation eks.amazonaws.com/role-arn.
  serviceAccount: { create: false, name: "", annotations: {} }
  # A patch for the CronJob, such as { spec: { suspend: true } }.
  cronJob: {}

# Objects for the Prometheus Operator.
monitoring:
  podMonitor: false
  # The rules cover all clusters that a Prometheus scrapes, so enable them in only one release.
  prometheusRule: false
  # false turns off the backup alerts for this cluster: the PodMonitor then labels its metrics with backups="off".
  backupAlerts: true
  # The labels by which your Prometheus selects these objects.
  labels: {}

# Admission policies that pause a rollout while a node is down, and restart one zone after another. They are cluster-wide objects. Turn
# them off only if an administrator has applied kubernetes/guard.yaml.
guard:
  enabled: true

clusterDomain: cluster.local

# Rules, feeds and indexes, written like the arguments of 'akkakv cluster'. The nodes add the missing ones, and never remove any. A change
# restarts the pods. In a new cluster, lock/ and counter/ are strong unless you declare them otherwise.
#   declarations:
#     - rule stock/ strong
#     - feed product/ 24h
#     - index sessions-by-user session/ $.user
declarations: []

# Node settings without the prefix "akkakv.", with dotted or nested keys, such as { autoscale.cpu-percent.high: 60 }.
settings: {}

# Patches for the StatefulSets and the client service, which are applied last. Maps are merged, so are lists whose items have names, and
# null removes a key:
#   service: { metadata: { annotations: { example.net/internal: "true" } }, spec: { type: LoadBalancer } }
# Admit the clients of a load balancer in networkPolicy.extraClients.
statefulSet: {}
service: {}
