# Serves clients that do not log in, so every pod that the network policy admits can read and delete every key. It does not open a cluster
# that already enforces logins (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
