{{/* Labels or annotations as JSON, with every value as a string. A null stays, so that a merge removes its key. */}}
{{- define "akkakv.strings" -}}
{{- $strings := dict -}}
{{- range $key, $value := . -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := set $strings $key nil -}}
  {{- else -}}
    {{- $_ := set $strings $key (include "akkakv.text" $value) -}}
  {{- end -}}
{{- end -}}
{{- toJson $strings -}}
{{- end -}}

{{/* Adds labels or annotations to an object. Arguments: its metadata, "labels" or "annotations", and the map to add. */}}
{{- define "akkakv.addMetadata" -}}
{{- $metadata := index . 0 -}}
{{- $field := index . 1 -}}
{{- with index . 2 -}}
  {{- $_ := set $metadata $field (get $metadata $field | default dict) -}}
  {{- include "akkakv.merge" (list (get $metadata $field) (include "akkakv.strings" . | fromJson)) -}}
{{- end -}}
{{- end -}}

{{/* Applies pod values, such as resources and tolerations, to a pod template. Arguments: the template and a map of such values. */}}
{{- define "akkakv.configurePod" -}}
{{- $template := index . 0 -}}
{{- $values := index . 1 -}}
{{- range $key, $_ := merge (dict) ($values.podLabels | default dict) ($values.commonLabels | default dict) -}}
  {{- if has $key (list "app.kubernetes.io/name" "app.kubernetes.io/instance" "akkakv-zone") -}}
    {{- fail (printf "The chart selects its pods by the label %s. Remove it from podLabels and commonLabels." $key) -}}
  {{- end -}}
{{- end -}}
{{- include "akkakv.addMetadata" (list $template.metadata "labels" $values.commonLabels) -}}
{{- include "akkakv.addMetadata" (list $template.metadata "labels" $values.podLabels) -}}
{{- include "akkakv.addMetadata" (list $template.metadata "annotations" $values.podAnnotations) -}}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" -}}
  {{- with get $values $field }}{{ include "akkakv.merge" (list $template.spec (dict $field .)) }}{{ end -}}
{{- end -}}
{{- with $values.podSecurityContext }}{{ include "akkakv.merge" (list $template.spec.securityContext .) }}{{ end -}}
{{- $container := first $template.spec.containers -}}
{{- with $values.resources }}{{ include "akkakv.merge" (list $container.resources .) }}{{ end -}}
{{- with $values.securityContext }}{{ include "akkakv.merge" (list $container.securityContext .) }}{{ end -}}
{{- with $values.extraEnv }}{{ include "akkakv.merge" (list $container (dict "env" .)) }}{{ end -}}
{{- with ($values.image).pullPolicy }}{{ $_ := set $container "imagePullPolicy" . }}{{ end -}}
{{- end -}}

{{/*
Applies the pod values that a job inherits from the nodes, and then its own. Prints the job's service account, if the chart creates one.
Arguments: the root context, the pod template, and "users" or "backup".
*/}}
{{- define "akkakv.configureJob" -}}
{{- $root := index . 0 -}}
{{- $template := index . 1 -}}
{{- $job := index . 2 -}}
{{- $own := get $root.Values $job -}}
{{- $inherited := pick $root.Values "image" "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "commonLabels" "podLabels"
      "podAnnotations" "podSecurityContext" "securityContext" -}}
{{- /* Rules that keep the nodes apart would leave no machine for a job. */ -}}
{{- with ($root.Values.affinity).nodeAffinity }}{{ $_ := set $inherited "affinity" (dict "nodeAffinity" .) }}{{ end -}}
{{- include "akkakv.configurePod" (list $template $inherited) -}}
{{- include "akkakv.configurePod" (list $template $own) -}}

{{- $account := $own.serviceAccount | default dict -}}
{{- $name := $account.name | default (printf "%s-%s" (include "akkakv.name" $root) $job) -}}
{{- if or $account.create $account.name }}{{ $_ := set $template.spec "serviceAccountName" $name }}{{ end -}}
{{- if $account.create -}}
  {{- include "akkakv.printServiceAccount" (list $root $name $account.annotations) -}}
{{- else if $account.annotations -}}
  {{- fail (printf "%s.serviceAccount.annotations needs %s.serviceAccount.create=true." $job $job) -}}
{{- end -}}
{{- end -}}

{{/* The name of the nodes' service account. */}}
{{- define "akkakv.serviceAccount" -}}
{{- (.Values.serviceAccount).name | default (include "akkakv.name" .) -}}
{{- end -}}

{{/* Arguments: the root context, the name and the annotations. */}}
{{- define "akkakv.printServiceAccount" -}}
{{- $account := include "akkakv.read" (list (index . 0) "base/serviceaccount.yaml") | fromYaml -}}
{{- $_ := set $account.metadata "name" (index . 1) -}}
{{- include "akkakv.addMetadata" (list $account.metadata "annotations" (index . 2)) -}}
{{- include "akkakv.print" (list (index . 0) $account) -}}
{{- end -}}
