# Turns off TLS on every port. Anyone who reaches the Akka port can then act as a node, so the nodes start only with the anonymous
# component, or with akkakv.remote.firewalled (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
  # Applies only if the overlay includes the backups.
  - path: cronjob.yaml
    target: { kind: CronJob, name: akkakv-backup }
