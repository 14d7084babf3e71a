# For single-machine clusters such as kind or minikube: lower resource requirements, and pods may share a machine.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: { kind: StatefulSet }
