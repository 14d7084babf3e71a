{{/* The prefix of all object names. */}}
{{- define "akkakv.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-akkakv" .Release.Name) (contains "akkakv" .Release.Name)) -}}
{{- end -}}

{{/* A value as text. Helm reads numbers from files and from earlier revisions as floats, which would print as 2.0270104e+07. */}}
{{- define "akkakv.text" -}}
{{- if not (kindIs "float64" .) -}}
  {{- toString . -}}
{{- else if and (eq . (floor .)) (lt . 1e15) (gt . -1e15) -}}
  {{- int64 . -}}
{{- else -}}
  {{- fail (printf "The number %v must be a string. Put it in quotes, or use --set-string." .) -}}
{{- end -}}
{{- end -}}

{{/* The zones as a YAML list of strings, in the order in which they are updated. */}}
{{- define "akkakv.zones" -}}
{{- $zones := list -}}
{{- range .Values.zones }}{{ $zones = append $zones (include "akkakv.text" .) }}{{ end -}}
{{- $zones | sortAlpha | toJson -}}
{{- end -}}

{{/* The names of the StatefulSets, separated by commas, in the order in which they are updated. */}}
{{- define "akkakv.statefulSets" -}}
{{- $names := list -}}
{{- range include "akkakv.zones" . | fromYamlArray -}}
  {{- $names = append $names (printf "%s-%s" (include "akkakv.name" $) .) -}}
{{- end -}}
{{- $names | join "," | default (include "akkakv.name" .) -}}
{{- end -}}

{{/* The name of a secret. Arguments: the root context, and "admin", "root" or "tls". */}}
{{- define "akkakv.secret" -}}
{{- include "akkakv.existingSecret" . | default (printf "%s-%s" (include "akkakv.name" (index . 0)) (index . 1)) -}}
{{- end -}}

{{/* Like akkakv.secret, but empty unless the values name the secret. */}}
{{- define "akkakv.existingSecret" -}}
{{- $values := (index . 0).Values -}}
{{- (get (dict "admin" $values.adminToken "root" $values.users "tls" $values.tls) (index . 1) | default dict).existingSecret | default "" -}}
{{- end -}}

{{/*
The text of a file in kubernetes/, with the names, secrets, image and domain of this release. Every selector also gets the instance label,
so that several releases can share a namespace. Arguments: the root context and the path.
*/}}
{{- define "akkakv.read" -}}
{{- $root := index . 0 -}}
{{- $text := $root.Files.Get (printf "kubernetes/%s" (index . 1)) | required (printf "kubernetes/%s is missing" (index . 1)) -}}
{{- /* In labels, annotations, commands and the names of the container and the image, "akkakv" is the product and stays. */ -}}
{{- $text = regexReplaceAll `(app\.kubernetes\.io/name: |- name: |image: )akkakv` $text "${1}<product>" -}}
{{- $text = regexReplaceAll `akkakv(-client|-akka-client|/| ready| user)` $text "<product>${1}" -}}
{{- $text = regexReplaceAll `(?m)(name|secretName): akkakv-(admin|root|tls)$` $text "${1}: <secret-${2}>" -}}
{{- $text = $text | replace "akkakv" (include "akkakv.name" $root) | replace "svc.cluster.local" (printf "svc.%s" $root.Values.clusterDomain) -}}
{{- range list "admin" "root" "tls" -}}
  {{- $text = replace (printf "<secret-%s>" .) (include "akkakv.secret" (list $root .) | quote) $text -}}
{{- end -}}
{{- $tag := include "akkakv.text" (dig "tag" "" $root.Values.image) | default $root.Chart.AppVersion -}}
{{- $image := printf "%s:%s" $root.Values.image.repository $tag -}}
{{- $text = $text | replace "<product>:latest" $image | replace "<product>" "akkakv" -}}
{{- $instance := printf "${0}\n${1}app.kubernetes.io/instance: %q" (include "akkakv.name" $root) -}}
{{- regexReplaceAll `(?m)^( *)app\.kubernetes\.io/name: .*$` $text $instance -}}
{{- end -}}

{{/*
Changes a map as a strategic merge patch would: maps are merged, so are lists whose items have names, null removes a key, and
"$patch: delete" removes an item. Arguments: the map and the patch.
*/}}
{{- define "akkakv.merge" -}}
{{- $target := index . 0 -}}
{{- range $key, $new := deepCopy (index . 1) -}}
  {{- $old := get $target $key -}}
  {{- if kindIs "invalid" $new -}}
    {{- $_ := unset $target $key -}}
  {{- else if and (kindIs "map" $old) (kindIs "map" $new) -}}
    {{- include "akkakv.merge" (list $old $new) -}}
  {{- else if and (kindIs "slice" $old) (kindIs "slice" $new) (kindIs "map" (first $old)) (hasKey (first $old) "name") -}}
    {{- range $item := $new -}}
      {{- $isNew := true -}}
      {{- range $old -}}
        {{- if eq .name $item.name -}}
          {{- $isNew = false -}}
          {{- include "akkakv.merge" (list . $item) -}}
        {{- end -}}
      {{- end -}}
      {{- if $isNew -}}{{- $old = append $old $item -}}{{- end -}}
    {{- end -}}
    {{- $kept := list -}}
    {{- range $old }}{{ if ne (get . "$patch") "delete" }}{{ $kept = append $kept . }}{{ end }}{{ end -}}
    {{- $_ := set $target $key $kept -}}
  {{- else -}}
    {{- $_ := set $target $key $new -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Applies a patch of a Kustomize component. Arguments: the root context, the object and the patch's path in kubernetes/components. */}}
{{- define "akkakv.component" -}}
{{- include "akkakv.merge" (list (index . 1) (include "akkakv.read" (list (index . 0) (printf "components/%s" (index . 2))) | fromYaml)) -}}
{{- end -}}

{{/* Sets node settings in a StatefulSet's environment. Arguments: the StatefulSet and a map of settings, which may be nested. */}}
{{- define "akkakv.configure" -}}
{{- $set := index . 0 -}}
{{- range $key, $value := index . 1 -}}
  {{- if kindIs "map" $value -}}
    {{- range $child, $nested := $value -}}
      {{- include "akkakv.configure" (list $set (dict (printf "%s.%s" $key $child) $nested)) -}}
    {{- end -}}
  {{- else -}}
    {{- $name := printf "AKKAKV__%s" ($key | upper | replace "." "__" | replace "-" "_") -}}
    {{- $variable := dict "name" $name "value" (ternary $value (toJson $value) (kindIs "string" $value)) -}}
    {{- include "akkakv.merge" (list (first $set.spec.template.spec.containers) (dict "env" (list $variable))) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
Keeps the volume size of an existing StatefulSet, which cannot change, unless the values name one. Arguments: the root context and the
StatefulSet.
*/}}
{{- define "akkakv.keepVolumeSize" -}}
{{- $root := index . 0 -}}
{{- $set := index . 1 -}}
{{- if not (or $root.Values.storage.size (dig "spec" "volumeClaimTemplates" "" ($root.Values.statefulSet | default dict))) -}}
  {{- with lookup "apps/v1" "StatefulSet" $root.Release.Namespace $set.metadata.name -}}
    {{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage -}}
    {{- $_ := set (first $set.spec.volumeClaimTemplates).spec.resources.requests "storage" $size -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Adds commonLabels and commonAnnotations, except for keys that the object has. Arguments: the root context and the metadata. */}}
{{- define "akkakv.addCommonMetadata" -}}
{{- $values := (index . 0).Values -}}
{{- $metadata := index . 1 -}}
{{- range $field, $common := dict "labels" $values.commonLabels "annotations" $values.commonAnnotations -}}
  {{- $own := get $metadata $field | default dict | deepCopy -}}
  {{- if $common -}}
    {{- include "akkakv.addMetadata" (list $metadata $field $common) -}}
    {{- include "akkakv.addMetadata" (list $metadata $field $own) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The metadata of an operator's custom resource, as JSON. Arguments: the root context, the name and any labels. */}}
{{- define "akkakv.metadata" -}}
{{- $metadata := dict "name" (index . 1) "namespace" (index . 0).Release.Namespace -}}
{{- range slice . 2 }}{{ $_ := set $metadata "labels" (deepCopy .) }}{{ end -}}
{{- include "akkakv.addCommonMetadata" (list (index . 0) $metadata) -}}
{{- toJson $metadata -}}
{{- end -}}

{{/* Prints an object as a YAML document, with the namespace and the labels of this release. Arguments: the root context and the object. */}}
{{- define "akkakv.print" -}}
{{- $root := index . 0 -}}
{{- $object := index . 1 -}}
{{- $labels := dict "app.kubernetes.io/name" "akkakv" "app.kubernetes.io/instance" (include "akkakv.name" $root) -}}
{{- $_ := set $object.metadata "labels" (merge (dict) ($object.metadata.labels | default dict) $labels) -}}
{{- include "akkakv.addCommonMetadata" (list $root $object.metadata) -}}
{{- if not (hasPrefix "ValidatingAdmission" $object.kind) -}}
  {{- $_ := set $object.metadata "namespace" $root.Release.Namespace -}}
{{- end }}
---
{{ toYaml $object }}
{{ end -}}

{{/* The names in the nodes' certificate, as a YAML list. */}}
{{- define "akkakv.dnsNames" -}}
{{- $name := include "akkakv.name" . -}}
{{- $domain := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain -}}
{{- list (printf "%s.%s.svc" $name .Release.Namespace) (printf "%s.%s" $name $domain) (printf "*.%s-nodes.%s" $name $domain) "localhost" | toYaml -}}
{{- end -}}
