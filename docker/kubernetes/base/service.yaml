# The service for clients. Any ready node can serve any request.
apiVersion: v1
kind: Service
metadata:
  name: akkakv
spec:
  selector:
    app.kubernetes.io/name: akkakv
  ports:
    - name: http
      port: 8080
      targetPort: http
