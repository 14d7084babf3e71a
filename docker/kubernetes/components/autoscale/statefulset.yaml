apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    spec:
      # The token grants only the permissions of the akkakv-autoscaler role.
      automountServiceAccountToken: true
      containers:
        - name: akkakv
          env:
            - name: AKKAKV__AUTOSCALE__MODE
              value: "on"
            - name: AKKAKV__AUTOSCALE__PROVIDER
              value: kubernetes
            - name: AKKAKV__AUTOSCALE__LEAST
              value: "3"
            - name: AKKAKV__AUTOSCALE__MOST
              value: "9"
