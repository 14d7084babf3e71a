apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    spec:
      containers:
        - name: akkakv
          env:
            # Repeated from the base, because a patch's variables come first and a variable can refer only to earlier ones.
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_DOMAIN
              value: akkakv-nodes.$(POD_NAMESPACE).svc.cluster.local
            # The first node in each zone; update the list if your zones have other names. The last entry exists only in a cluster that
            # started without zones, and lets the new nodes join it.
            - name: AKKAKV__CLUSTER__SEED_NODES
              value: akkakv-zone-a-0.$(POD_DOMAIN):4053,akkakv-zone-b-0.$(POD_DOMAIN):4053,akkakv-zone-c-0.$(POD_DOMAIN):4053,akkakv-0.$(POD_DOMAIN):4053
            # The initial number of nodes across all zones.
            - name: AKKAKV__CLUSTER__EXPECT
              value: "3"
            # The sets whose pods the nodes start after a reinstall. The autoscale component also keeps them equal in size.
            - name: AKKAKV__AUTOSCALE__KUBERNETES__STATEFUL_SET
              value: akkakv-zone-a,akkakv-zone-b,akkakv-zone-c
