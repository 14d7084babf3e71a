apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    metadata:
      annotations:
        prometheus.io/scheme: null
    spec:
      containers:
        - name: akkakv
          env:
            - name: AKKAKV__SECURITY__ALLOW_PLAINTEXT
              value: "on"
            - { name: AKKAKV__REMOTE__TLS__ENABLED, $patch: delete }
            - { name: AKKAKV__REMOTE__TLS__CERTIFICATE_FILE, $patch: delete }
            - { name: AKKAKV__REMOTE__TLS__KEY_FILE, $patch: delete }
            - { name: AKKAKV__REMOTE__TLS__AUTHORITIES_FILE, $patch: delete }
            - { name: AKKAKV__HTTP__TLS__ENABLED, $patch: delete }
            - { name: AKKAKV__HTTP__TLS__CERTIFICATE_FILE, $patch: delete }
            - { name: AKKAKV__HTTP__TLS__KEY_FILE, $patch: delete }
            - { name: AKKAKV__REDIS__TLS__ENABLED, $patch: delete }
            - { name: AKKAKV__REDIS__TLS__CERTIFICATE_FILE, $patch: delete }
            - { name: AKKAKV__REDIS__TLS__KEY_FILE, $patch: delete }
            - { name: AKKAKV_SERVERS, $patch: delete }
            - { name: AKKAKV_CA, $patch: delete }
          startupProbe:
            httpGet: { scheme: HTTP }
          livenessProbe:
            httpGet: { scheme: HTTP }
          readinessProbe:
            httpGet: { scheme: HTTP }
          volumeMounts:
            - { name: tls, mountPath: /tls, $patch: delete }
      volumes:
        - { name: tls, $patch: delete }
