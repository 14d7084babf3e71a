{{/* A Kubernetes quantity, such as 500m or 2Gi, as a number. */}}
{{- define "akkakv.quantity" -}}
{{- $number := regexFind `^[0-9]*\.?[0-9]+([eE][-+]?[0-9]+)?` (toString .) -}}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
      "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 "Ei" 1152921504606846976 -}}
{{- $factor := get $factors (trimPrefix $number (toString .)) -}}
{{- if not (and $number $factor) }}{{ fail (printf "%v is not a Kubernetes quantity, such as 500m or 2Gi." .) }}{{ end -}}
{{- mulf $number $factor -}}
{{- end -}}

{{/* A size in the syntax of the node's settings, in bytes. It is 0 for "auto", a percentage, and anything that the node will reject. */}}
{{- define "akkakv.settingBytes" -}}
{{- $text := trimAll "\" " . | lower -}}
{{- $number := regexFind `^[0-9]+(\.[0-9]+)?` $text -}}
{{- $unit := trimPrefix $number $text | trim -}}
{{- $factor := ternary 1 0 (regexMatch `^(b|bytes?)?$` $unit) -}}
{{- range list (list "k" "kibi" 1024 "kilo" 1e3) (list "m" "mebi" 1048576 "mega" 1e6) (list "g" "gibi" 1073741824 "giga" 1e9)
      (list "t" "tebi" 1099511627776 "tera" 1e12) -}}
  {{- if regexMatch (printf "^(%s(ib?)?|%sbytes?)$" (index . 0) (index . 1)) $unit }}{{ $factor = index . 2 }}{{ end -}}
  {{- if regexMatch (printf "^(%sb|%sbytes?)$" (index . 0) (index . 3)) $unit }}{{ $factor = index . 4 }}{{ end -}}
{{- end -}}
{{- mulf ($number | default 0) $factor -}}
{{- end -}}

{{/*
Rejects a request or a memory budget above the limit. It checks the finished pod, so that it also covers defaults and patches. Arguments:
the pod template, and the name of the value that sets its resources.
*/}}
{{- define "akkakv.checkResources" -}}
{{- $value := index . 1 -}}
{{- range $container := (index . 0).spec.containers -}}
  {{- range $resource, $limit := ($container.resources).limits -}}
    {{- $request := get ($container.resources.requests | default dict) $resource -}}
    {{- if and $request $limit (gt (include "akkakv.quantity" $request | float64) (include "akkakv.quantity" $limit | float64)) -}}
      {{- fail (printf "The container %s requests %v of %s, which exceeds its limit of %v. Raise %s.limits.%s, or lower the request."
            $container.name $request $resource $limit $value $resource) -}}
    {{- end -}}
  {{- end -}}
  {{- with $limit := (($container.resources).limits).memory -}}
    {{- range $container.env -}}
      {{- if and (eq .name "AKKAKV__MEMORY") .value -}}
        {{- if gt (include "akkakv.settingBytes" (toString .value) | float64) (include "akkakv.quantity" $limit | float64) -}}
          {{- fail (printf "The memory budget of %v exceeds the container's limit of %v. Raise %s.limits.memory, or lower settings.memory."
                .value $limit $value) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
