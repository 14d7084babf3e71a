# Admission policies that protect the quorum (docs/operate/kubernetes.md).
#   kubectl apply -f docker/kubernetes/guard.yaml          once per Kubernetes cluster; requires 1.30 or later
#
# Rejects an `apply` that would remove nodes. Those nodes have not left the ring, so keys would lose their quorum. This happens if a
# manifest sets "replicas", or did when it was last applied. `kubectl scale` and the autoscaler use the scale subresource and are not
# affected.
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
---
# Rejects a change to the pod template (an apply, `rollout restart` or `rollout undo`) while a node is not ready, or while another zone is
# being updated. A StatefulSet without a ready pod has nothing to lose, so it can always be changed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: akkakv-rollout-start
spec:
  # The policy is evaluated once for each StatefulSet in the namespace, which is one per zone.
  paramKind: { apiVersion: apps/v1, kind: StatefulSet }
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: akkakv
    resourceRules:
      - apiGroups: ["apps"]
        apiVersions: ["v1"]
        operations: ["UPDATE"]
        resources: ["statefulsets"]
  matchConditions:
    - name: restarts-ready-pods
      expression: object.spec.template != oldObject.spec.template && oldObject.?status.?readyReplicas.orValue(0) > 0
    # The annotation names one generation, so it expires with the change that it allows.
    - name: is-not-a-repair
      expression: object.metadata.?annotations[?'akkakv/repair-generation'].orValue('') != string(oldObject.metadata.generation)
    # Helm changes all zones at once, and rolls back while a pod is not ready, so it relies on the next policy alone. The revision that it
    # rolls back to may lack the annotation.
    - name: is-not-ordered
      expression: >-
        object.metadata.?annotations[?'akkakv/ordered-rollout'].orValue('') != 'true'
        && oldObject.metadata.?annotations[?'akkakv/ordered-rollout'].orValue('') != 'true'
  variables:
    - name: isOwn
      expression: params.metadata.name == oldObject.metadata.name
    - name: isOtherCluster
      expression: params.spec.?serviceName.orValue('') != oldObject.spec.?serviceName.orValue('')
    # The parameters come from a cache, so oldObject is more recent.
    - name: ready
      expression: "variables.isOwn ? oldObject.status.readyReplicas : params.?status.?readyReplicas.orValue(0)"
    - name: wanted
      expression: "variables.isOwn ? oldObject.spec.replicas : params.spec.replicas"
    - name: override
      expression: >-
        'To repair the cluster with this change, first run: kubectl -n ' + request.namespace + ' annotate --overwrite statefulset/'
        + request.name + ' akkakv/repair-generation=' + string(oldObject.metadata.generation)
  validations:
    - expression: variables.isOtherCluster || variables.ready >= variables.wanted
      messageExpression: >-
        'only ' + string(variables.ready) + ' of ' + string(variables.wanted) + ' pods of ' + params.metadata.name
        + ' are ready, so restarting another could lose the quorum. Wait until all are ready. ' + variables.override
    - expression: >-
        variables.isOwn || variables.isOtherCluster || (params.?status.?observedGeneration.orValue(0) >= params.metadata.generation
        && params.?status.?updatedReplicas.orValue(0) >= params.spec.replicas)
      messageExpression: >-
        params.metadata.name + ' is still being updated, and updating two zones at once could lose the quorum. '
        + 'Wait for its rollout to finish. ' + variables.override
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: akkakv-rollout-start
spec:
  policyName: akkakv-rollout-start
  validationActions: ["Deny"]
  paramRef:
    selector:
      matchLabels:
        app.kubernetes.io/name: akkakv
    parameterNotFoundAction: Allow
---
# Pauses a rollout while a node is not ready. With podManagementPolicy: Parallel, the StatefulSet controller looks only at the pods that it
# has already updated, and it ignores disruption budgets. It retries a rejected deletion, so the rollout resumes by itself. Zones
# that have changed together are updated in the order of their names.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: akkakv-rollout-step
spec:
  paramKind: { apiVersion: apps/v1, kind: StatefulSet }
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: akkakv
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["v1"]
        operations: ["DELETE"]
        resources: ["pods"]
  matchConditions:
    # The second name applies if the controller manager does not use a service account for each controller.
    - name: by-the-controller
      expression: >-
        request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: of-a-ready-node
      expression: >-
        'apps.kubernetes.io/pod-index' in oldObject.metadata.labels && !has(oldObject.metadata.deletionTimestamp)
        && oldObject.?status.?conditions.orValue([]).exists(each, each.type == 'Ready' && each.status == 'True')
  variables:
    - name: isOtherCluster
      expression: params.spec.?serviceName.orValue('') != oldObject.spec.?subdomain.orValue('')
    - name: isOwn
      expression: oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.name == params.metadata.name)
    - name: isScaledAway
      expression: variables.isOwn && int(oldObject.metadata.labels['apps.kubernetes.io/pod-index']) >= params.spec.replicas
    - name: updated
      expression: params.?status.?updatedReplicas.orValue(0)
    # A pod that the controller has just deleted still counts as ready, but no longer as current.
    - name: mayBeRestarting
      expression: >-
        params.?status.?observedGeneration.orValue(0) < params.metadata.generation
        || params.?status.?currentReplicas.orValue(0) + variables.updated < params.spec.replicas
    - name: goesFirst
      expression: >-
        variables.updated < params.spec.replicas
        && oldObject.metadata.?ownerReferences.orValue([]).exists(owner, params.metadata.name < owner.name)
    - name: ready
      expression: params.?status.?readyReplicas.orValue(0)
  validations:
    - expression: variables.isOtherCluster || variables.isScaledAway || variables.ready >= params.spec.replicas
      messageExpression: >-
        'the rollout is paused, because only ' + string(variables.ready) + ' of ' + string(params.spec.replicas) + ' pods of '
        + params.metadata.name + ' are ready. It resumes when all are. To update a pod that is not ready, delete it'
    - expression: variables.isOtherCluster || variables.isOwn || !(variables.mayBeRestarting || variables.goesFirst)
      messageExpression: "'the rollout is paused until ' + params.metadata.name + ' has been updated'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: akkakv-rollout-step
spec:
  policyName: akkakv-rollout-step
  validationActions: ["Deny"]
  paramRef:
    selector:
      matchLabels:
        app.kubernetes.io/name: akkakv
    parameterNotFoundAction: Allow
