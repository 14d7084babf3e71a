# Requires every client to log in. Includes the tls component, which protects the passwords and the Akka port. The akkakv-root secret must
# contain the password of the first user (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../tls
resources:
  - job.yaml
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
