# The minimum permissions for starting the pods of a new StatefulSet, and for the autoscaler: read the StatefulSet and scale it.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: akkakv-autoscaler
rules:
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    resourceNames: ["akkakv"]
    verbs: ["get"]
  - apiGroups: ["apps"]
    resources: ["statefulsets/scale"]
    resourceNames: ["akkakv"]
    verbs: ["get", "update", "patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: akkakv-autoscaler
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: akkakv-autoscaler
subjects:
  # Kustomize adds its namespace.
  - kind: ServiceAccount
    name: akkakv
