apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    spec:
      containers:
        - name: akkakv
          ports:
            - name: redis
              containerPort: 6379
          env:
            - name: AKKAKV__REDIS__PORT
              value: "6379"
