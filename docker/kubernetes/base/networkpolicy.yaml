# Access to each port (docs/operate/security.md). The Akka port is fully trusted, so it admits only nodes and labeled Akka clients. The HTTP
# and lane ports serve the keys; .NET clients use lanes as an optional faster path. The metrics port serves only metrics.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: akkakv
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: akkakv
  policyTypes: ["Ingress"]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: akkakv
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              akkakv-akka-client: "true"
      ports:
        - protocol: TCP
          port: akka
        - protocol: TCP
          port: lanes
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: akkakv
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              akkakv-client: "true"
      ports:
        - protocol: TCP
          port: http
        - protocol: TCP
          port: lanes
    - from:
        - namespaceSelector: {}
      ports:
        - protocol: TCP
          port: metrics
