apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv-zone-a
spec:
  selector:
    matchLabels:
      akkakv-zone: zone-a
  template:
    metadata:
      labels:
        akkakv-zone: zone-a
    spec:
      nodeSelector:
        # Your cloud provider's name for the zone: kubectl get nodes -L topology.kubernetes.io/zone
        topology.kubernetes.io/zone: zone-a
      containers:
        - name: akkakv
          env:
            - name: AKKAKV__NODE__RACK
              value: zone-a
            # To make a region a data center with its own replicas of every key, set the same name in all of its zones.
            - name: AKKAKV__NODE__DATA_CENTER
              value: dc1
