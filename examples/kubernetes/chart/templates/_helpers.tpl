{{/* Maps the name of each shard to that of its StatefulSet. Takes the release name and a number. */}}
{{- define "tgcache.sets" -}}
{{- range $at := until (int (last .)) }}
{{- $shard := printf "%c" (add 97 $at) }}
{{ quote $shard }}: {{ ternary (first $) (printf "%s-%s" (first $) $shard) (eq $at 0) | quote }}
{{- end }}
{{- end }}

{{- define "tgcache.shards" -}}
{{ include "tgcache.sets" (list .Release.Name .Values.shards) }}
{{- end }}

{{/* Describes the installed StatefulSet with this name. It is empty if there is none. */}}
{{- define "tgcache.installed" -}}
{{- with lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (last .) }}
{{- $node := first .spec.template.spec.containers }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $env := dict }}
{{- range $node.env }}{{ $_ := set $env .name . }}{{ end }}
replicas: {{ .spec.replicas }}
voters: {{ splitList "," $env.FIRST_NODES.value | len }}
shard: {{ dig "TGCACHE_SHARD_NAME" "value" "" $env | quote }}
domain: {{ dig "DOMAIN" "value" "" $env | quote }}
secret: {{ quote $env.TGCACHE_CLUSTER_SECRET.valueFrom.secretKeyRef.name }}
memory: {{ quote $node.resources.limits.memory }}
memoryLimit: {{ dig "TGCACHE_MEMORY_LIMIT" "value" "0" $env | quote }}
disk: {{ quote $claim.resources.requests.storage }}
storageClass: {{ default "" $claim.storageClassName | quote }}
tls: "{{ range .spec.template.spec.volumes }}{{ if eq .name "tls" }}{{ .secret.secretName }}{{ end }}{{ end }}"
{{- end }}
{{- end }}

{{- define "tgcache.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{ mul (regexFind "^[0-9]+" .) (get $units (regexFind "[A-Za-z]*$" .)) }}
{{- end }}

{{/* Returns the bytes that a node uses. Takes its memory, and its memory-limit in the units of settings. */}}
{{- define "tgcache.usable" -}}
{{- $memory := include "tgcache.bytes" (first .) -}}
{{- $text := ternary (last .) (last . | int64) (kindIs "string" (last .)) | toString | lower | replace "_" "" | replace "ib" "b" | replace "i" "b" -}}
{{- $units := dict "" 1 "b" 1 "k" 1e3 "m" 1e6 "g" 1e9 "kb" 1024 "mb" 1048576 "gb" 1073741824 -}}
{{ mul (regexFind "^[0-9.e+]+" $text | float64) (get $units (regexFind "[a-z]*$" $text)) | default $memory | min $memory }}
{{- end }}

{{- define "tgcache.secret" -}}
{{ default .Release.Name .Values.existingSecret | quote }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "tgcache.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
volumes:
  - { name: scratch, emptyDir: {} }
  {{- with .Values.tls.secret }}
  - name: tls
    secret: { secretName: {{ quote . }} }
  {{- end }}
{{- end }}

{{/* The fields that all containers share. Further mounts may follow. */}}
{{- define "tgcache.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: IfNotPresent
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
volumeMounts:
  - { name: scratch, mountPath: /scratch }
  {{- if .Values.tls.secret }}
  - { name: tls, mountPath: /tls, readOnly: true }
  {{- end }}
{{- end }}

{{/* The variables with which tools log in. TLS has options that redis-cli takes too. */}}
{{- define "tgcache.login" -}}
- name: NAMESPACE
  valueFrom:
    fieldRef: { fieldPath: metadata.namespace }
- name: DOMAIN
  value: $(NAMESPACE).svc.{{ .Values.clusterDomain }}
- name: TLS
  value: "{{ if .Values.tls.secret }}--tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key{{ end }}"
- name: TGCACHE_REQUIREPASS
  valueFrom:
    secretKeyRef: { name: {{ include "tgcache.secret" . }}, key: password }
{{- end }}

{{/* The environment of a container that runs rclone. Further variables may follow. */}}
{{- define "tgcache.rclone" -}}
envFrom:
  - secretRef: { name: {{ quote .Values.backup.secret }} }
env:
  {{- include "tgcache.login" . | nindent 2 }}
  - { name: TMPDIR, value: /scratch }
  - { name: RCLONE_CONFIG, value: /dev/null }
  - { name: BACKUP_REMOTE, value: {{ trimSuffix "/" .Values.backup.remote | quote }} }
{{- end }}

{{/* Returns the client addresses of the first three nodes of the StatefulSet with this name. */}}
{{- define "tgcache.nodes" -}}
{{ range $at := until 3 }}{{ if $at }},{{ end }}{{ $ }}-{{ $at }}.{{ $ }}-peers.$(DOMAIN):7001{{ end }}
{{- end }}

{{/* Limits a query to the metrics of one release. Takes the label `job` and the query. */}}
{{- define "tgcache.scoped" -}}
{{- $job := printf "{job=%q}" (first .) -}}
{{ regexReplaceAll "tgcache_\\w+" (last .) (print "${0}" $job) | replace "}{" ", " | replace "{job=\"tgcache\"}" $job }}
{{- end }}
