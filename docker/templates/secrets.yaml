{{- /* The secrets are hooks, so that no rollback or uninstall changes them. Like the volumes, they outlive the release. */ -}}
{{- $generates := .Values.secrets.generate -}}
{{- if eq (toString $generates) "auto" -}}
  {{- /* Without an API server, lookup returns nothing, not even an empty list. Every rendering would then replace the secrets. */ -}}
  {{- $generates = not (empty (lookup "apps/v1" "StatefulSet" .Release.Namespace "")) -}}
  {{- if not $generates -}}
# No secrets were generated, because Helm cannot see whether they exist. Create them as docker/kubernetes/README.md describes, or set
# secrets.generate=true for the first installation only.
  {{- end -}}
{{- end -}}
{{- if $generates -}}
{{- $name := include "akkakv.name" . -}}
{{- $secrets := dict "admin" (dict "token" (randAlphaNum 48)) -}}
{{- if .Values.users.enabled }}{{ $_ := set $secrets "root" (dict "password" (randAlphaNum 32)) }}{{ end -}}
{{- if and .Values.tls.enabled (not .Values.tls.certManager.enabled) -}}
  {{- $ca := genCA (printf "%s-ca" $name) 3650 -}}
  {{- $certificate := genSignedCert $name nil (include "akkakv.dnsNames" . | fromYamlArray) 3650 $ca -}}
  {{- $_ := set $secrets "tls" (dict "ca.crt" $ca.Cert "tls.crt" $certificate.Cert "tls.key" $certificate.Key) -}}
{{- end -}}
{{- range $suffix, $data := $secrets -}}
  {{- $metadata := dict "name" (printf "%s-%s" $name $suffix) "annotations" (dict "helm.sh/hook" "pre-install,pre-upgrade") -}}
  {{- if not (or (include "akkakv.existingSecret" (list $ $suffix)) (lookup "v1" "Secret" $.Release.Namespace $metadata.name)) -}}
    {{- include "akkakv.print" (list $ (dict "apiVersion" "v1" "kind" "Secret" "metadata" $metadata "stringData" $data)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
