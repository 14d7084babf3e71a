apiVersion: batch/v1
kind: CronJob
metadata:
  name: akkakv-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: backup
              env:
                # Repeated, because a patch's variables come first and a variable can refer only to earlier ones.
                - name: POD_NAMESPACE
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.namespace
                - name: AKKAKV_SERVERS
                  value: http://akkakv.$(POD_NAMESPACE).svc:8080
                - { name: AKKAKV_CA, $patch: delete }
              volumeMounts:
                - { name: tls, mountPath: /tls, $patch: delete }
          volumes:
            - { name: tls, $patch: delete }
