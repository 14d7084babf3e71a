# The base with an administrator and scheduled backups. Create the secrets first (docker/kubernetes/README.md).
#   kubectl apply -k docker/kubernetes/overlays/secure
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - ../../backup
components:
  - ../../components/users
