# Settings shared by the nodes in all zones. See overlays/racks.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
  # The set "akkakv" exists only in a cluster that started without zones.
  - target: { kind: Role, name: akkakv-autoscaler }
    patch: |
      - { op: replace, path: /rules/0/resourceNames, value: [akkakv-zone-a, akkakv-zone-b, akkakv-zone-c, akkakv] }
      - { op: replace, path: /rules/1/resourceNames, value: [akkakv-zone-a, akkakv-zone-b, akkakv-zone-c, akkakv] }
