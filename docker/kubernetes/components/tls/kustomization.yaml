# Enables TLS between nodes and for HTTP. The akkakv-tls secret must contain tls.crt, tls.key and ca.crt (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
  # Applies only if the overlay includes the backups.
  - path: cronjob.yaml
    target: { kind: CronJob, name: akkakv-backup }
