# See docs/operate/kubernetes.md. There is no replica count: a new cluster starts with three nodes, and no upgrade changes their number.

# The prefix of all object names. The default is the release name, followed by "-akkakv" unless it already contains that word.
fullnameOverride: ""

image:
  repository: akkakv
  # The default is the chart's appVersion. Quote a tag such as "1.0" or "007", which YAML would read as another number.
  tag: ""
imagePullSecrets: []

# Three or more values of the node label topology.kubernetes.io/zone. Each gets a StatefulSet, and the replicas of a key are placed in
# different zones. Without zones, only a cluster of three nodes survives the loss of a zone.
zones: []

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
  # Lets cert-manager issue and renew the certificate.
  certManager:
    enabled: false
    # An issuer that serves only this cluster, such as { kind: Issuer, name: shop-ca }. By default, the chart creates a CA.
    issuerRef: {}

# Requires clients to log in, and creates the administrator "root". It needs TLS.
users:
  enabled: true
  # A patch for the job that creates the user, such as { spec: { template: { spec: { tolerations: [{ operator: Exists }] } } } }.
  job: {}

# Generates each of the secrets NAME-admin, NAME-root and NAME-tls that does not exist: true, false or auto. 'helm template' and Argo CD
# cannot see the existing secrets and would replace them, so "auto" generates none there.
secrets:
  generate: auto

redis:
  enabled: false

# Scheduled backups to S3. The secret NAME-backup must contain the target and its credentials.
backup:
  enabled: false
  # A patch for the CronJob, such as { spec: { schedule: "0 3 * * *" } }.
  cronJob: {}

# Objects for the Prometheus Operator.
monitoring:
  podMonitor: false
  # The rules cover all clusters that a Prometheus scrapes, so enable them in only one release.
  prometheusRule: false
  # The labels by which your Prometheus selects these objects.
  labels: {}

# Admission policies that pause a rollout while a node is down, and restart one zone after another. They are cluster-wide objects. Turn
# them off only if an administrator has applied kubernetes/guard.yaml.
guard:
  enabled: true

clusterDomain: cluster.local

# Rules, feeds and indexes, written like the arguments of 'akkakv cluster'. The nodes add the missing ones, and never remove any. A change
# restarts the pods. Locks and counters need a strong prefix, and only 'akkakv dev' has any by default.
#   declarations:
#     - rule lock/ strong
#     - rule counter/ strong
#     - feed product/ 24h
#     - index sessions-by-user session/ $.user
declarations: []

# Node settings without the prefix "akkakv.", with dotted or nested keys, such as { autoscale.cpu-percent.high: 60 }.
settings: {}

# Patches for the StatefulSets and the client service. Maps are merged, so are lists whose items have names, and null removes a key:
#   statefulSet:
#     spec:
#       template:
#         spec:
#           priorityClassName: databases
#           containers: [{ name: akkakv, resources: { requests: { memory: 8Gi }, limits: { memory: 8Gi } } }]
statefulSet: {}
service: {}
