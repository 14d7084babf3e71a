# Scheduled backups to S3. List this directory under "resources" beside the base, and create the akkakv-backup secret
# (docs/operate/kubernetes.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: akkakv
resources:
  - cronjob.yaml
