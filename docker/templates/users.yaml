{{- if .Values.users.enabled -}}
  {{- $job := include "akkakv.read" (list . "components/users/job.yaml") | fromYaml -}}
  {{- $_ := set $job.metadata.annotations "helm.sh/hook" "post-install,post-upgrade" -}}
  {{- $pod := $job.spec.template.spec -}}
  {{- $container := first $pod.containers -}}

  {{- /* The schema limits names and rights to characters that are safe in a shell. A prefix can be any text, so it is encoded. */ -}}
  {{- $commands := list -}}
  {{- range $index, $user := .Values.users.applications -}}
    {{- $volume := printf "user-%d" $index -}}
    {{- $secret := dict "secretName" $user.existingSecret "defaultMode" 288 "items" (list (dict "key" "password" "path" "password")) -}}
    {{- $_ := set $pod "volumes" (append $pod.volumes (dict "name" $volume "secret" $secret)) -}}
    {{- $mount := dict "name" $volume "mountPath" (printf "/%s" $volume) "readOnly" true -}}
    {{- $_ := set $container "volumeMounts" (append $container.volumeMounts $mount) -}}
    {{- $exists := printf `akkakv user list --json | grep -q '"name": *"%s"'` (replace "." "[.]" $user.name) -}}
    {{- $commands = append $commands (printf "%s || akkakv user add %s --password-file /%s/password" $exists $user.name $volume) -}}
    {{- range $user.grants -}}
      {{- $grant := printf "akkakv user grant %s %s" $user.name .right -}}
      {{- if and .all (hasKey . "prefix") -}}
        {{- fail (printf "A grant of the user %s has both a prefix and 'all: true'. Remove one of them." $user.name) -}}
      {{- else if .all -}}
        {{- $commands = append $commands (printf "until %s --all; do sleep 2; done" $grant) -}}
      {{- else if .prefix -}}
        {{- $commands = append $commands (printf "%s --prefix64 %s" $grant (b64enc .prefix)) -}}
      {{- else -}}
        {{- fail (printf "A grant of the user %s has no prefix, or an empty one. Set a prefix, or 'all: true' for all keys." $user.name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- $script := first $container.args -}}
  {{- range $commands }}{{ $script = printf "%s%s\n" $script . }}{{ end -}}
  {{- $_ := set $container "args" (list $script) -}}

  {{- include "akkakv.configureJob" (list . $job.spec.template "users") -}}
  {{- include "akkakv.merge" (list $job (.Values.users.job | default dict)) -}}
  {{- include "akkakv.checkResources" (list $job.spec.template "users.resources") -}}
  {{- include "akkakv.print" (list . $job) -}}
{{- end -}}
