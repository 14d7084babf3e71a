# The nodes in one zone, here zone-a. Each zone is a rack in the ring, so a key's replicas are placed in different zones. Copy this
# directory for each zone and replace the zone name in all of its files (docker/kubernetes/README.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/zones
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
    # Each zone has its own StatefulSet, whose name is the prefix of its node names.
    options: { allowNameChange: true }
