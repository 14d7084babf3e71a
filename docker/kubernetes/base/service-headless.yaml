# Gives each pod a stable DNS name. Unready pods are published too, because a node becomes ready only after its peers reach it.
apiVersion: v1
kind: Service
metadata:
  name: akkakv-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: akkakv
  ports:
    - name: akka
      port: 4053
      targetPort: akka
    - name: lanes
      port: 4063
      targetPort: lanes
    - name: http
      port: 8080
      targetPort: http
