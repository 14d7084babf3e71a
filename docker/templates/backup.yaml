{{- if .Values.backup.enabled -}}
  {{- $job := include "akkakv.read" (list . "backup/cronjob.yaml") | fromYaml -}}
  {{- if not .Values.tls.enabled }}{{ include "akkakv.component" (list . $job "plaintext/cronjob.yaml") }}{{ end -}}
  {{- with .Values.backup.schedule }}{{ $_ := set $job.spec "schedule" . }}{{ end -}}
  {{- $template := $job.spec.jobTemplate.spec.template -}}
  {{- $container := first $template.spec.containers -}}

  {{- $secret := (first $container.envFrom).secretRef -}}
  {{- with .Values.backup.existingSecret }}{{ $_ := set $secret "name" . }}{{ end -}}
  {{- $target := dict "name" "BACKUP_TARGET" "valueFrom" (dict "secretKeyRef" (dict "name" $secret.name)) -}}
  {{- with .Values.backup.target -}}
    {{- $target = dict "name" "BACKUP_TARGET" "valueFrom" nil "value" (replace "$" "$$" .) -}}
    {{- /* With a role for its service account, the job needs no secret. */ -}}
    {{- if not $.Values.backup.existingSecret }}{{ $_ := set $secret "optional" true }}{{ end -}}
  {{- end -}}
  {{- include "akkakv.merge" (list $container (dict "env" (list $target))) -}}

  {{- include "akkakv.configureJob" (list . $template "backup") -}}
  {{- include "akkakv.merge" (list $job .Values.backup.cronJob) -}}
  {{- include "akkakv.checkResources" (list $template "backup.resources") -}}
  {{- include "akkakv.print" (list . $job) -}}
{{- end -}}
