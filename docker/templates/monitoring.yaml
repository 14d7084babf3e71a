{{- $name := include "akkakv.name" . }}
{{- $labels := dict }}
{{- range $key, $value := .Values.monitoring.labels }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $labels $key (include "akkakv.text" $value) }}{{ end }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ include "akkakv.metadata" (list . $name $labels) }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: akkakv
      app.kubernetes.io/instance: {{ $name | quote }}
  podMetricsEndpoints:
    - port: metrics
      {{- if .Values.tls.enabled }}
      scheme: https
      # Pods are scraped by IP address, which is not in their certificate.
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: { name: {{ include "akkakv.secret" (list . "tls") | quote }}, key: ca.crt }
      {{- end }}
      relabelings:
        # The alerts and the dashboard treat each job whose name contains "akkakv" as one cluster.
        - { action: replace, targetLabel: job, replacement: akkakv/{{ .Release.Namespace }}/{{ $name }} }
        # Unlike its address, a node's name survives a restart.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
        {{- if eq (toString .Values.monitoring.backupAlerts) "false" }}
        - { action: replace, targetLabel: backups, replacement: "off" }
        {{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ include "akkakv.metadata" (list . $name $labels) }}
spec: {{- .Files.Get "monitoring/alerts.yaml" | nindent 2 }}
{{- end }}
