apiVersion: v1
kind: ServiceAccount
metadata:
  name: akkakv
# Nodes do not call the Kubernetes API. The autoscaler does, so the autoscale component mounts the token.
automountServiceAccountToken: false
