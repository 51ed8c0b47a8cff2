{{/* All names come from here. Those of StatefulSets must never change, as they name the disks. */}}
{{- define "tgcache.name" -}}
{{ default .Release.Name .Values.fullnameOverride }}
{{- end }}

{{/* The Service for clients. In a dependency, that of the application has the name of the release. */}}
{{- define "tgcache.service" -}}
{{- if .Values.serviceName }}{{ .Values.serviceName }}
{{- else if or .Values.fullnameOverride (not (contains "/charts/" .Template.BasePath)) }}{{ include "tgcache.name" . }}
{{- else }}{{ .Release.Name }}-{{ .Chart.Name | lower | replace "_" "-" }}
{{- end }}
{{- end }}

{{- define "tgcache.secret" -}}
{{ default (include "tgcache.name" .) .Values.existingSecret | quote }}
{{- end }}

{{- define "tgcache.account" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary "" (include "tgcache.service" $) (not .create)) }}{{ end }}
{{- end }}

{{/* Maps the name of each shard to that of its StatefulSet. Takes the first name and a number. */}}
{{- define "tgcache.sets" -}}
{{- range $at := until (int (last .)) }}
{{- $shard := printf "%c" (add 97 $at) }}
{{ quote $shard }}: {{ ternary (first $) (printf "%s-%s" (first $) $shard) (eq $at 0) | quote }}
{{- end }}
{{- end }}

{{- define "tgcache.shards" -}}
{{ include "tgcache.sets" (list (include "tgcache.name" .) .Values.shards) }}
{{- end }}

{{/* Returns the client addresses of the first three nodes of the StatefulSet with this name. */}}
{{- define "tgcache.nodes" -}}
{{ range $at := until 3 }}{{ if $at }},{{ end }}{{ $ }}-{{ $at }}.{{ $ }}-peers.$(DOMAIN):7001{{ end }}
{{- end }}
