apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    spec:
      containers:
        - name: akkakv
          env:
            # A new cluster rejects anonymous clients from the start, also before the job has added the first user.
            - name: AKKAKV__CLUSTER__START_ENFORCED
              value: "on"
