{{- if and .Values.tls.enabled .Values.tls.certManager.enabled }}
{{- $name := include "akkakv.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{ include "akkakv.metadata" (list . (printf "%s-tls" $name)) }}
spec:
  secretName: {{ $name }}-tls
  dnsNames: {{- include "akkakv.dnsNames" . | nindent 4 }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256 }
  issuerRef: {{ .Values.tls.certManager.issuerRef | default (dict "kind" "Issuer" "name" (printf "%s-ca" $name)) | toJson }}
{{- if not .Values.tls.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{ include "akkakv.metadata" (list . (printf "%s-self-signed" $name)) }}
spec:
  selfSigned: {}
---
# Every certificate of this CA lets its holder act as a node, so the CA serves only this cluster.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{ include "akkakv.metadata" (list . (printf "%s-ca" $name)) }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  duration: 87600h
  # With a new key, nodes would reject each other until all had loaded the new CA.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { kind: Issuer, name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{ include "akkakv.metadata" (list . (printf "%s-ca" $name)) }}
spec:
  ca:
    secretName: {{ $name }}-ca
{{- end }}
{{- end }}
