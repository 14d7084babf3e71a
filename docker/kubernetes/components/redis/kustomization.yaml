# Serves Redis clients on port 6379 of the service (docs/operate/kubernetes.md). Like the others, the port requires TLS.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
  - target: { kind: Service, name: akkakv }
    patch: |
      - { op: add, path: /spec/ports/-, value: { name: redis, port: 6379, targetPort: redis } }
  # The second rule admits the pods that are labeled akkakv-client.
  - target: { kind: NetworkPolicy, name: akkakv }
    patch: |
      - { op: test, path: /spec/ingress/1/ports/0/port, value: http }
      - { op: add, path: /spec/ingress/1/ports/-, value: { protocol: TCP, port: redis } }
