# With N=3 and W=2, one node can be down at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: akkakv
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: akkakv
