# Rejects an `apply` that would remove nodes. Those nodes have not left the ring, so keys would lose their quorum. This happens if a
# manifest sets "replicas", or did when it was last applied (docs/operate/kubernetes.md). `kubectl scale` and the autoscaler use the scale
# subresource and are not affected.
#   kubectl apply -f docker/kubernetes/guard.yaml          once per Kubernetes cluster; requires 1.30 or later
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: akkakv-nodes-stay
spec:
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: akkakv
    resourceRules:
      - apiGroups: ["apps"]
        apiVersions: ["v1"]
        operations: ["UPDATE"]
        resources: ["statefulsets"]
  validations:
    - expression: object.spec.replicas >= oldObject.spec.replicas
      messageExpression: >-
        'this would leave ' + string(object.spec.replicas) + ' of ' + string(oldObject.spec.replicas) + ' nodes. Remove "replicas" from the manifest
        and from the last applied configuration; see docs/operate/kubernetes.md. To remove nodes, use kubectl scale'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: akkakv-nodes-stay
spec:
  policyName: akkakv-nodes-stay
  validationActions: ["Deny"]
