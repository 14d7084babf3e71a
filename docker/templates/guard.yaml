{{- if .Values.guard.enabled -}}
{{- range regexSplit `(?m)^---$` (include "akkakv.read" (list . "guard.yaml")) -1 -}}
  {{- $object := fromYaml . -}}
  {{- $name := printf "%s.%s" $object.metadata.name $.Release.Namespace -}}
  {{- /* If a policy is deleted and created again, the API server may give it outdated StatefulSets. */ -}}
  {{- $_ := set $object "metadata" (dict "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) -}}
  {{- if $object.spec.policyName -}}
    {{- $_ := set $object.spec "policyName" $name -}}
  {{- else -}}
    {{- $namespace := dict "matchLabels" (dict "kubernetes.io/metadata.name" $.Release.Namespace) -}}
    {{- $_ := set $object.spec.matchConstraints "namespaceSelector" $namespace -}}
  {{- end -}}
  {{- include "akkakv.print" (list $ $object) -}}
{{- end -}}
{{- end -}}
