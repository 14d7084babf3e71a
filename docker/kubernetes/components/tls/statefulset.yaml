apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkakv
spec:
  template:
    metadata:
      annotations:
        prometheus.io/scheme: https
    spec:
      containers:
        - name: akkakv
          env:
            - name: AKKAKV__SECURITY__ALLOW_PLAINTEXT
              value: "off"
            - name: AKKAKV__REMOTE__TLS__ENABLED
              value: "on"
            - name: AKKAKV__REMOTE__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__REMOTE__TLS__KEY_FILE
              value: /tls/tls.key
            - name: AKKAKV__REMOTE__TLS__AUTHORITIES_FILE
              value: /tls/ca.crt
            - name: AKKAKV__HTTP__TLS__ENABLED
              value: "on"
            - name: AKKAKV__HTTP__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__HTTP__TLS__KEY_FILE
              value: /tls/tls.key
            # Used only with the redis component.
            - name: AKKAKV__REDIS__TLS__ENABLED
              value: "on"
            - name: AKKAKV__REDIS__TLS__CERTIFICATE_FILE
              value: /tls/tls.crt
            - name: AKKAKV__REDIS__TLS__KEY_FILE
              value: /tls/tls.key
            # For the CLI in this pod.
            - name: AKKAKV_SERVERS
              value: https://localhost:8080
            - name: AKKAKV_CA
              value: /tls/ca.crt
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: HTTPS }
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: akkakv-tls
            defaultMode: 288
