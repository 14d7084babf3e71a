# Scales between 3 and 9 nodes based on load (docs/operate/resize.md). Try "dry-run" first, which only logs decisions.
# Add it to overlays/racks, because a single StatefulSet of more than three nodes does not survive the loss of a zone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
