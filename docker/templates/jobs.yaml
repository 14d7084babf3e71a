{{- if .Values.users.enabled -}}
  {{- $job := include "akkakv.read" (list . "components/users/job.yaml") | fromYaml -}}
  {{- $_ := set $job.metadata.annotations "helm.sh/hook" "post-install,post-upgrade" -}}
  {{- with .Values.imagePullSecrets }}{{ $_ := set $job.spec.template.spec "imagePullSecrets" . }}{{ end -}}
  {{- include "akkakv.merge" (list $job (.Values.users.job | default dict)) -}}
  {{- include "akkakv.print" (list . $job) -}}
{{- end -}}

{{- if .Values.backup.enabled -}}
  {{- $job := include "akkakv.read" (list . "backup/cronjob.yaml") | fromYaml -}}
  {{- if .Values.tls.enabled }}{{ include "akkakv.component" (list . $job "tls/cronjob.yaml") }}{{ end -}}
  {{- with .Values.imagePullSecrets }}{{ $_ := set $job.spec.jobTemplate.spec.template.spec "imagePullSecrets" . }}{{ end -}}
  {{- include "akkakv.merge" (list $job .Values.backup.cronJob) -}}
  {{- include "akkakv.print" (list . $job) -}}
{{- end -}}
