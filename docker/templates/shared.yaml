{{- /* The objects that all zones share. */ -}}
{{- if ne (toString (.Values.serviceAccount).create) "false" -}}
  {{- include "akkakv.printServiceAccount" (list . (include "akkakv.serviceAccount" .) (.Values.serviceAccount).annotations) -}}
{{- end -}}
{{- range list "service-headless" "poddisruptionbudget" -}}
  {{- include "akkakv.print" (list $ (include "akkakv.read" (list $ (printf "base/%s.yaml" .)) | fromYaml)) -}}
{{- end -}}

{{- $service := include "akkakv.read" (list . "base/service.yaml") | fromYaml -}}
{{- $policy := include "akkakv.read" (list . "base/networkpolicy.yaml") | fromYaml -}}
{{- $nodes := first $policy.spec.ingress -}}
{{- $clients := index $policy.spec.ingress 1 -}}
{{- if .Values.redis.enabled -}}
  {{- $_ := set $service.spec "ports" (append $service.spec.ports (dict "name" "redis" "port" 6379 "targetPort" "redis")) -}}
  {{- $_ := set $clients "ports" (append $clients.ports (dict "protocol" "TCP" "port" "redis")) -}}
{{- end -}}
{{- with (.Values.networkPolicy).namespaceSelector -}}
  {{- $selector := . -}}
  {{- /* The jobs are clients too. */ -}}
  {{- $_ := set $clients "from" (append $clients.from (dict "podSelector" (deepCopy (last $clients.from).podSelector))) -}}
  {{- range $rule := list $nodes $clients -}}
    {{- range $rule.from }}{{ if hasKey . "namespaceSelector" }}{{ $_ := set . "namespaceSelector" $selector }}{{ end }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- with (.Values.networkPolicy).extraPeers }}{{ $_ := set $nodes "from" (concat $nodes.from .) }}{{ end -}}
{{- with (.Values.networkPolicy).extraClients }}{{ $_ := set $clients "from" (concat $clients.from .) }}{{ end -}}
{{- include "akkakv.merge" (list $service .Values.service) -}}
{{- include "akkakv.print" (list . $service) -}}
{{- if ne (toString (.Values.networkPolicy).enabled) "false" }}{{ include "akkakv.print" (list . $policy) }}{{ end -}}

{{- range regexSplit `(?m)^---$` (include "akkakv.read" (list . "base/rbac.yaml")) -1 -}}
  {{- $object := fromYaml . -}}
  {{- range $object.rules }}{{ $_ := set . "resourceNames" (include "akkakv.statefulSets" $ | splitList ",") }}{{ end -}}
  {{- range $object.subjects -}}
    {{- $_ := set . "name" (include "akkakv.serviceAccount" $) -}}
    {{- $_ := set . "namespace" $.Release.Namespace -}}
  {{- end -}}
  {{- include "akkakv.print" (list $ $object) -}}
{{- end -}}
