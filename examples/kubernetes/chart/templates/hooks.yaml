{{- /* Chooses the functions of files/hooks.sh that run before and after the StatefulSets change, and before a rollback. */}}
{{- $values := .Values }}
{{- $hasShards := gt (int $values.shards) 1 }}
{{- $sets := include "tgcache.shards" . | fromYaml | values | sortAlpha }}
{{- $protections := include "tgcache.protections" . | splitList " " }}

{{- $checks := list }}
{{- $changes := list }}
{{- $setup := list }}
{{- $late := list }}
{{- range $name := $sets }}
  {{- with include "tgcache.installed" (list $ $name) | fromYaml }}
    {{- range untilStep (add $values.voters $values.spares | int) (max .replicas .voters | int) 1 }}
      {{- $checks = printf "check_removed %s %d %v" $name . $values.voters | append $checks }}
    {{- end }}
    {{- range untilStep (int .voters) (int $values.voters) 1 }}
      {{- $changes = printf "add_voter %s %d" $name . | append $changes }}
    {{- end }}
    {{- $installed := . }}
    {{- $words := list }}
    {{- $limits := list }}
    {{- range $key, $change := include "tgcache.changes" (list $ .settings) | fromJson }}
      {{- $word := last $change | replace "'" "'\\''" | squote }}
      {{- if ne $key "databases" }}{{ $words = concat $words (list $key $word) }}{{ end }}
      {{- if has $key (list "maxmemory" "maxkeys") }}{{ $word = include "tgcache.limit" (list $ $installed (last $change)) }}{{ end }}
      {{- if and (not $values.allowLessMemory) (has $key (concat $protections (list "maxmemory" "maxkeys"))) }}
        {{- $limits = printf "check_evictions %s %s %s" $name $key $word | append $limits }}
      {{- end }}
    {{- end }}
    {{- /* A failure before the rollout is found again by the next upgrade. But a cluster that is down may need the rollout. */}}
    {{- $step := printf "set_shared %s %s" $name (join " " $words) }}
    {{- if and $words .isServing }}
      {{- $checks = concat $checks $limits }}
      {{- $changes = append $changes $step }}
    {{- else if $words }}
      {{- $late = concat $late $limits (list $step) }}
    {{- end }}
    {{- /* A node with shard-name refuses keys unless its cluster is a shard already. */}}
    {{- if and $hasShards (not .shard) }}
      {{- $changes = print "enable_shards " $name | append $changes }}
    {{- else if and .shard (not $hasShards) }}
      {{- $changes = print "disable_shards " $name | append $changes }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if $hasShards }}
  {{- $setup = print "join_shards " (join " " $sets) | append $setup }}
{{- end }}
{{- if $values.monitoring.enabled }}
  {{- $setup = print "create_monitoring_user " (first $sets) | append $setup }}
{{- end }}

{{- /*
A rollback renders nothing, and runs the hooks that were stored with its target. So each revision
brings a job that compares its limits with those of the revision that is deployed by then. This lookup
is empty for `helm template`, whose output is never rolled back by Helm.
*/}}
{{- $rollback := list }}
{{- $deployed := print (first $sets) "-limits" }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}
  {{- $settings := include "tgcache.settings" . | fromJson }}
  {{- $limits := dict "maxmemory" (include "tgcache.keyBytes" .) }}
  {{- with get $settings "maxkeys" }}{{ $_ := include "tgcache.number" . | set $limits "maxkeys" }}{{ end }}
  {{- range $key := $protections }}
    {{- with get $settings $key | trim }}{{ $_ := regexReplaceAll "\\s+" . " " | set $limits $key }}{{ end }}
  {{- end }}
  {{- $lines := list }}
  {{- range $key, $value := $limits }}
    {{- $lines = print $key " " $value | append $lines }}
    {{- range $name := $sets }}
      {{- $rollback = printf "check_rollback %s %s %s" $name $key (replace "'" "'\\''" $value | squote) | append $rollback }}
    {{- end }}
  {{- end }}
  {{- $sharedLines := list }}
  {{- $sharedWords := list }}
  {{- range $key, $default := omit (.Files.Get "files/shared-settings.yaml" | fromYaml) "databases" }}
    {{- $value := regexReplaceAll "\\s+" (dig $key $default $settings | trim) " " }}
    {{- $sharedLines = print $key " " $value | append $sharedLines }}
    {{- if get $settings $key | trim }}{{ $sharedWords = concat $sharedWords (list $key (replace "'" "'\\''" $value | squote)) }}{{ end }}
  {{- end }}
  {{- range $name := $sets }}
    {{- $rollback = printf "set_rolled_back %s %s" $name (join " " $sharedWords) | append $rollback }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" $deployed) | nindent 2 }}
data:
  limits: {{ join "\n" $lines | quote }}
  settings: {{ join "\n" $sharedLines | quote }}
{{- end }}

{{- $hooks := dict "prepare" "pre-install,pre-upgrade" "setup" "post-install,post-upgrade" "rollback" "pre-rollback" }}
{{- range $job, $steps := dict "prepare" (concat $checks $changes) "setup" (concat $setup $late) "rollback" $rollback }}
{{- if $steps }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $annotations := dict "helm.sh/hook" (get $hooks $job) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "tgcache.metadata" (dict "root" $ "name" (print (first $sets) "-" $job) "annotations" $annotations) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- include "tgcache.pod" (dict "root" $ "isEarly" (eq $job "prepare")) | nindent 4 }}
      restartPolicy: Never
      containers:
        - name: {{ $job }}
          {{- include "tgcache.container" $ | nindent 10 }}
          command:
            - bash
            - -c
            - |
              {{- $.Files.Get "files/hooks.sh" | trim | nindent 14 }}
              {{- join "\n" $steps | nindent 14 }}
          env:
            {{- include "tgcache.login" $ | nindent 12 }}
            {{- if eq $job "rollback" }}
            - name: DEPLOYED
              valueFrom:
                configMapKeyRef: { name: {{ quote $deployed }}, key: limits, optional: true }
            - name: DEPLOYED_SETTINGS
              valueFrom:
                configMapKeyRef: { name: {{ quote $deployed }}, key: settings, optional: true }
            {{- end }}
            {{- if and $values.monitoring.enabled (eq $job "setup") }}
            - name: MONITORING_PASSWORD
              valueFrom:
                secretKeyRef: { name: {{ include "tgcache.secret" $ }}, key: monitoring-password }
            {{- end }}
          {{- include "tgcache.resources" (dict "root" $ "cpu" "100m" "memory" "256Mi" "isJob" true) | nindent 10 }}
{{- end }}
{{- end }}
