# Three nodes that require TLS and a login. Create the secrets first (docker/kubernetes/README.md).
# namespace.yaml is applied separately, because deleting or pruning the namespace would delete the volume claims.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: akkakv
labels:
  - pairs:
      app.kubernetes.io/name: akkakv
resources:
  - serviceaccount.yaml
  - rbac.yaml
  - service-headless.yaml
  - service.yaml
  - statefulset.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
