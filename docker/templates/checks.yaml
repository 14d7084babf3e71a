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
{{- /* Helm removes a key whose value is null or missing, which must not count as false. */ -}}
{{- range list "tls" "users" -}}
  {{- if not (kindIs "bool" (get $.Values .).enabled) }}{{ fail (printf "%s.enabled must be true or false." .) }}{{ end -}}
{{- end -}}
{{- if and .Values.users.enabled (not .Values.tls.enabled) -}}
  {{- fail "Users need TLS, which protects their passwords. Set tls.enabled=true or users.enabled=false." -}}
{{- end -}}
{{- if and .Values.tls.existingSecret .Values.tls.certManager.enabled -}}
  {{- fail "Set either tls.existingSecret or tls.certManager.enabled, but not both." -}}
{{- end -}}
{{- $users := list "root" -}}
{{- range .Values.users.applications -}}
  {{- if not $.Values.users.enabled }}{{ fail "users.applications needs users.enabled=true." }}{{ end -}}
  {{- if has .name $users }}{{ fail (printf "The user %s is already declared. Remove it from users.applications." .name) }}{{ end -}}
  {{- $users = append $users .name -}}
{{- end -}}
{{- with .Values.serviceAccount -}}
  {{- if and (eq (toString .create) "false") (or (not .name) .annotations) -}}
    {{- fail "With serviceAccount.create=false, set serviceAccount.name to an existing account, and annotate that account yourself." -}}
  {{- end -}}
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
{{- with $count := int (.Values.replicaCount | default 0) -}}
  {{- if mod $count (len $sets) -}}
    {{- fail (printf "replicaCount must be a multiple of the number of zones, which is %d." (len $sets)) -}}
  {{- end -}}
  {{- if and $.Values.autoscale.enabled (or (lt $count (int $.Values.autoscale.least)) (gt $count (int $.Values.autoscale.most))) -}}
    {{- fail "replicaCount must be between autoscale.least and autoscale.most." -}}
  {{- end -}}
  {{- /* A new count would only restart the pods, so reject it unless it describes the cluster's first or present size. */ -}}
  {{- $running := 0 -}}
  {{- $initial := $count -}}
  {{- range $sets -}}
    {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace . -}}
      {{- $running = add $running .spec.replicas -}}
      {{- range (first .spec.template.spec.containers).env -}}
        {{- if eq .name "AKKAKV__CLUSTER__EXPECT" }}{{ $initial = int .value }}{{ end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- if and (ne $count $initial) (ne $count (int $running)) -}}
    {{- fail (printf "replicaCount sets only the size of a new cluster. Keep it at %d, and resize the cluster with 'kubectl scale' as docs/operate/kubernetes.md describes." $initial) -}}
  {{- end -}}
{{- end -}}
