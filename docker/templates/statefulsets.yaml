{{- $name := include "akkakv.name" . -}}
{{- $sets := include "akkakv.statefulSets" . -}}
{{- $base := include "akkakv.read" (list . "base/statefulset.yaml") | fromYaml -}}
{{- if .Values.small }}{{ include "akkakv.component" (list . $base "small/statefulset.yaml") }}{{ end -}}
{{- if not .Values.tls.enabled }}{{ include "akkakv.component" (list . $base "plaintext/statefulset.yaml") }}{{ end -}}
{{- if not .Values.users.enabled }}{{ include "akkakv.component" (list . $base "anonymous/statefulset.yaml") }}{{ end -}}
{{- if .Values.redis.enabled }}{{ include "akkakv.component" (list . $base "redis/statefulset.yaml") }}{{ end -}}
{{- if .Values.autoscale.enabled -}}
  {{- include "akkakv.component" (list . $base "autoscale/statefulset.yaml") -}}
  {{- include "akkakv.configure" (list $base (dict "autoscale.least" .Values.autoscale.least "autoscale.most" .Values.autoscale.most)) -}}
{{- end -}}
{{- include "akkakv.configure" (list $base (dict "autoscale.kubernetes.stateful-set" $sets)) -}}

{{- $claim := (first $base.spec.volumeClaimTemplates).spec -}}
{{- with .Values.storage.size }}{{ $_ := set $claim.resources.requests "storage" . }}{{ end -}}
{{- with .Values.storage.className }}{{ $_ := set $claim "storageClassName" . }}{{ end -}}
{{- $_ := set $base.spec.template.spec "serviceAccountName" (include "akkakv.serviceAccount" .) -}}
{{- with .Values.replicaCount }}{{ include "akkakv.configure" (list $base (dict "cluster.expect" .)) }}{{ end -}}
{{- with .Values.dataCenter }}{{ include "akkakv.configure" (list $base (dict "node.data-center" .)) }}{{ end -}}

{{- if .Values.zones -}}
  {{- /*
  While a set without zones exists, the zones must join its cluster. Without an API server, lookup cannot see that set, so its first pods
  are always seeds. Only the first seed can form a cluster, and only if no other seed has one.
  */ -}}
  {{- $pods := list -}}
  {{- if lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}{{ $pods = list (printf "%s-0" $name) }}{{ end -}}
  {{- range splitList "," $sets }}{{ $pods = append $pods (printf "%s-0" .) }}{{ end -}}
  {{- range until 3 }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end -}}
  {{- $seeds := list -}}
  {{- range uniq $pods }}{{ $seeds = append $seeds (printf "%s.$(POD_DOMAIN):4053" .) }}{{ end -}}
  {{- include "akkakv.configure" (list $base (dict "cluster.seed-nodes" (join "," $seeds))) -}}
{{- end -}}
{{- with .Values.seedNodes }}{{ include "akkakv.configure" (list $base (dict "cluster.seed-nodes" (join "," .))) }}{{ end -}}
{{- /* An upgrade changes all zones at once, and a rollback begins while a pod is not ready. The guard then only orders the restarts. */ -}}
{{- $_ := set $base.metadata "annotations" (dict "akkakv/ordered-rollout" "true") -}}
{{- /* Argo CD skips the check against deleting a StatefulSet, which needs an API server, and ignores helm.sh/resource-policy. */ -}}
{{- $_ := set $base.metadata.annotations "argocd.argoproj.io/sync-options" "Prune=false" -}}
{{- with .Values.declarations -}}
  {{- /* Kubernetes expands $(NAME) in a variable, and turns $$ into $. */ -}}
  {{- include "akkakv.configure" (list $base (dict "cluster.declarations" (toJson . | replace "$" "$$"))) -}}
{{- end -}}
{{- include "akkakv.configure" (list $base .Values.settings) -}}
{{- include "akkakv.configurePod" (list $base.spec.template .Values) -}}
{{- include "akkakv.merge" (list $base .Values.statefulSet) -}}
{{- include "akkakv.checkResources" (list $base.spec.template "resources") -}}

{{- range $zone := include "akkakv.zones" . | fromYamlArray -}}
  {{- $set := deepCopy $base -}}
  {{- $_ := set $set.metadata "name" (printf "%s-%s" $name $zone) -}}
  {{- $_ := set $set.spec.selector.matchLabels "akkakv-zone" $zone -}}
  {{- $_ := set $set.spec.template.metadata.labels "akkakv-zone" $zone -}}
  {{- include "akkakv.merge" (list $set.spec.template.spec (dict "nodeSelector" (dict "topology.kubernetes.io/zone" $zone))) -}}
  {{- include "akkakv.configure" (list $set (dict "node.rack" $zone)) -}}
  {{- include "akkakv.keepVolumeSize" (list $ $set) -}}
  {{- include "akkakv.print" (list $ $set) -}}
{{- else -}}
  {{- include "akkakv.keepVolumeSize" (list $ $base) -}}
  {{- include "akkakv.print" (list $ $base) -}}
{{- end -}}
