{{/* Returns a map as JSON, with texts for what YAML has read as numbers or booleans. */}}
{{- define "tgcache.texts" -}}
{{- $texts := dict }}
{{- range $key, $value := . }}{{ $_ := ternary $value (toJson $value) (kindIs "string" $value) | set $texts $key }}{{ end }}
{{- toJson $texts }}
{{- end }}

{{/* The fields of `metadata`. Takes the root, a name if there is one, and further labels and annotations. */}}
{{- define "tgcache.metadata" -}}
{{- $lines := list }}
{{- with .name }}{{ $lines = print "name: " (quote .) | append $lines }}{{ end }}
{{- with merge dict (default dict .labels) (default dict .root.Values.commonLabels) }}
  {{- $lines = print "labels: " (include "tgcache.texts" .) | append $lines }}
{{- end }}
{{- with merge dict (default dict .annotations) (and .name .root.Values.commonAnnotations | default dict) }}
  {{- $lines = print "annotations: " (include "tgcache.texts" .) | append $lines }}
{{- end }}
{{- join "\n" $lines | default "{}" }}
{{- end }}

{{/* Returns a security context without the fields that are null. Takes the root and its name. */}}
{{- define "tgcache.security" -}}
{{- $values := (first .).Values }}
{{- /* Values that Helm stored for the chart 0.8.0, and has reused since, lack these defaults. */}}
{{- if not (hasKey $values "jobResources") }}
  {{- $values = mergeOverwrite (dict
    "podSecurityContext" (dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "seccompProfile" (dict "type" "RuntimeDefault"))
    "securityContext" (dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL"))))
    (pick $values (last .)) }}
{{- end }}
{{- $context := dict }}
{{- range $key, $value := get $values (last .) | default dict }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $context $key $value }}{{ end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/* The resources of a container. Takes the root, its `cpu` and `memory`, and `isJob`. */}}
{{- define "tgcache.resources" -}}
{{- $given := merge (default dict .root.Values.resources | deepCopy) (dict "requests" dict "limits" dict) }}
{{- $own := dict "requests" (dict "cpu" (toString .cpu)) "limits" (dict "memory" .memory) }}
{{- $_ := unset $given.limits "memory" }}
{{- if .isJob }}
  {{- $_ := omit $given.requests "cpu" "memory" | set $given "requests" }}
  {{- $given = mergeOverwrite $given (default dict .root.Values.jobResources | deepCopy) }}
{{- else }}
  {{- $_ := set $own.requests "memory" .memory }}
{{- end }}
{{- /* A default request must not exceed a given limit. */}}
{{- with $given.limits.cpu }}
  {{- $cores := list }}
  {{- range list (toString .) $own.requests.cpu }}{{ $cores = divf (trimSuffix "m" .) (ternary 1000 1 (hasSuffix "m" .)) | append $cores }}{{ end }}
  {{- if lt (first $cores) (last $cores) }}{{ $_ := set $own.requests "cpu" . }}{{ end }}
{{- end }}
{{- $all := mergeOverwrite $own $given -}}
resources:
  requests: {{ include "tgcache.texts" $all.requests }}
  limits: {{ include "tgcache.texts" $all.limits }}
{{- end }}

{{- define "tgcache.apart" -}}
podAntiAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    - topologyKey: kubernetes.io/hostname
      labelSelector:
        matchLabels: { app: {{ quote . }} }
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: topology.kubernetes.io/zone
        labelSelector:
          matchLabels: { app: {{ quote . }} }
{{- end }}

{{/*
The template of a pod, up to its containers. Takes the root, and `app` for the StatefulSet of a node.
With `isEarly`, the pod may run before the objects of the release exist.
*/}}
{{- define "tgcache.pod" -}}
{{- $values := .root.Values }}
{{- $labels := default dict $values.podLabels | deepCopy }}
{{- $affinity := default dict $values.affinity | deepCopy }}
{{- if .app }}
  {{- $_ := set $labels "app" .app }}
  {{- if not (hasKey $affinity "podAntiAffinity") }}{{ $_ := include "tgcache.apart" .app | fromYaml | merge $affinity }}{{ end }}
{{- else }}
  {{- $_ := unset $affinity "podAntiAffinity" }}
{{- end }}
{{- $spread := list }}
{{- range $values.topologySpreadConstraints }}
  {{- if .labelSelector }}{{ $spread = append $spread . }}
  {{- else if $.app }}{{ $spread = merge (dict "labelSelector" (dict "matchLabels" (dict "app" $.app))) . | append $spread }}
  {{- end }}
{{- end }}
{{- $account := include "tgcache.account" .root }}
{{- if and .isEarly $account $values.serviceAccount.create (not (lookup "v1" "ServiceAccount" .root.Release.Namespace $account)) }}
  {{- $account = "" }}
{{- end -}}
metadata:
  {{- include "tgcache.metadata" (dict "root" .root "labels" $labels "annotations" $values.podAnnotations) | nindent 2 }}
spec:
  automountServiceAccountToken: {{ default dict $values.serviceAccount | dig "automount" false }}
  enableServiceLinks: false
  securityContext:
    {{- include "tgcache.security" (list .root "podSecurityContext") | nindent 4 }}
  {{- with $values.imagePullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- range $field, $value := dict "affinity" $affinity "topologySpreadConstraints" $spread "serviceAccountName" $account
    "nodeSelector" (include "tgcache.texts" $values.nodeSelector | fromJson) "tolerations" $values.tolerations "priorityClassName" $values.priorityClassName }}
    {{- if $value }}{{ dict $field $value | toYaml | nindent 2 }}{{ end }}
  {{- end }}
  volumes:
    - { name: scratch, emptyDir: {} }
    {{- with $values.tls.secret }}
    - name: tls
      secret: { secretName: {{ quote . }} }
    {{- end }}
{{- end }}

{{/* The fields that all containers share. Further mounts may follow. */}}
{{- define "tgcache.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: IfNotPresent
securityContext:
  {{- include "tgcache.security" (list . "securityContext") | nindent 2 }}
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
