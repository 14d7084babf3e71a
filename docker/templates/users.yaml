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
      {{- $prefix := ternary "" (printf " --prefix64 %s" (b64enc .prefix)) (eq .prefix "") -}}
      {{- $commands = append $commands (printf "akkakv user grant %s %s%s" $user.name .right $prefix) -}}
    {{- end -}}
  {{- end -}}
  {{- $enforce := "akkakv user mode enforced" -}}
  {{- $_ := set $container "args" (list (first $container.args | replace $enforce (append $commands $enforce | join "\n"))) -}}

  {{- include "akkakv.configureJob" (list . $job.spec.template "users") -}}
  {{- include "akkakv.merge" (list $job (.Values.users.job | default dict)) -}}
  {{- include "akkakv.checkResources" (list $job.spec.template "users.resources") -}}
  {{- include "akkakv.print" (list . $job) -}}
{{- end -}}
