# Creates the administrator "root". The akkakv-root secret must contain its password (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - job.yaml
