{{- /* Rejects values that cannot work, or would lose availability or data. values.schema.json checks their names and types. */ -}}
{{- if not (regexMatch `^(.*/)?[^:/@]+$` .Values.image.repository) -}}
  {{- fail "image.repository must not contain a tag. Set image.tag instead." -}}
{{- end -}}
{{- if not (regexMatch `^([0-9.]+([KMGTP]i|[kMGTP])?)?$` .Values.storage.size) -}}
  {{- fail "storage.size must be a Kubernetes quantity, such as 20Gi." -}}
{{- end -}}
{{- if gt (int .Values.autoscale.least) (int .Values.autoscale.most) -}}
  {{- fail "autoscale.least must not exceed autoscale.most." -}}
{{- end -}}
{{- $zones := include "akkakv.zones" . | fromYamlArray -}}
{{- range $zones -}}
  {{- if not (regexMatch `^[a-z0-9]([a-z0-9-]*[a-z0-9])?$` .) -}}
    {{- fail (printf "The zone %q becomes part of a StatefulSet's name, so it may contain only lowercase letters, digits and hyphens." .) -}}
  {{- end -}}
{{- end -}}
{{- if and $zones (lt (len (uniq $zones)) (max 3 (len $zones))) -}}
  {{- fail "zones must list three or more different zones, because a key has three replicas." -}}
{{- end -}}
{{- if and .Values.autoscale.enabled (not .Values.zones) (not .Values.autoscale.withoutZones) -}}
  {{- fail "Without zones, a cluster of more than three nodes does not survive the loss of a zone. Set zones, or autoscale.withoutZones=true." -}}
{{- end -}}
{{- if and .Values.users.enabled (not .Values.tls.enabled) -}}
  {{- fail "Users need TLS, which protects their passwords. Set tls.enabled=true or users.enabled=false." -}}
{{- end -}}
{{- $sets := include "akkakv.statefulSets" . | splitList "," -}}
{{- range $sets -}}
  {{- if gt (len .) 52 -}}
    {{- fail (printf "The StatefulSet name %s has more than 52 characters. Set a shorter fullnameOverride." .) -}}
  {{- end -}}
{{- end -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
  {{- $annotations := .metadata.annotations | default dict -}}
  {{- $isOwn := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name -}}
  {{- $isKept := or (has .metadata.name $sets) (eq (get $annotations "helm.sh/resource-policy") "keep") -}}
  {{- if and $isOwn (eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "akkakv") (not $isKept) .spec.replicas -}}
    {{- fail (printf "These values would delete the StatefulSet %s, whose nodes hold data. Keep it until they have left the ring: kubectl -n %s annotate statefulset/%s helm.sh/resource-policy=keep" .metadata.name $.Release.Namespace .metadata.name) -}}
  {{- end -}}
{{- end -}}
