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
            - name: AKKAKV__AUTOSCALE__MODE
              value: "on"
            - name: AKKAKV__AUTOSCALE__LEAST
              value: "3"
            - name: AKKAKV__AUTOSCALE__MOST
              value: "9"
            - name: AKKAKV__CLUSTER__REPLACE_AFTER
              value: 30m
            # Without a CPU limit, utilization is relative to the request instead of the whole machine.
            - name: AKKAKV_CPU_REQUEST_MILLICORES
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
                  divisor: 1m
