{{/* Describes the installed StatefulSet with this name. It is empty if there is none. */}}
{{- define "tgcache.installed" -}}
{{- with lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (last .) }}
{{- $node := first .spec.template.spec.containers }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $env := dict }}
{{- $settings := dict }}
{{- range $node.env }}
  {{- $_ := set $env .name . }}
  {{- $_ := set $settings (trimPrefix "TGCACHE_" .name | lower | replace "_" "-") (default "" .value) }}
{{- end }}
isServing: {{ gt (dig "status" "readyReplicas" 0 . | int) 0 }}
replicas: {{ .spec.replicas }}
voters: {{ splitList "," $env.FIRST_NODES.value | len }}
shard: {{ dig "TGCACHE_SHARD_NAME" "value" "" $env | quote }}
domain: {{ dig "DOMAIN" "value" "" $env | quote }}
secret: {{ quote $env.TGCACHE_CLUSTER_SECRET.valueFrom.secretKeyRef.name }}
memory: {{ quote $node.resources.limits.memory }}
settings: {{ toJson $settings }}
disk: {{ quote $claim.resources.requests.storage }}
storageClass: {{ default "" $claim.storageClassName | quote }}
tls: "{{ range .spec.template.spec.volumes }}{{ if eq .name "tls" }}{{ .secret.secretName }}{{ end }}{{ end }}"
{{- end }}
{{- end }}

{{/* Limits a query to the metrics of one release. Takes the label `job` and the query. */}}
{{- define "tgcache.scoped" -}}
{{- $job := printf "{job=%q}" (first .) -}}
{{ regexReplaceAll "tgcache_\\w+" (last .) (print "${0}" $job) | replace "}{" ", " | replace "{job=\"tgcache\"}" $job }}
{{- end }}
