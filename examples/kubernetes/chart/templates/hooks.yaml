{{- /* Chooses the functions of files/hooks.sh that run before and after the StatefulSets change. */}}
{{- $values := .Values }}
{{- $hasShards := gt (int $values.shards) 1 }}
{{- $sets := include "tgcache.shards" . | fromYaml | values | sortAlpha }}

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
      {{- if and (not $values.allowLessMemory) (has $key (list "maxmemory" "maxkeys" "keep-prefixes" "evictable-queues" "maxmemory-policy")) }}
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

{{- range $job, $steps := dict "prepare" (concat $checks $changes) "setup" (concat $setup $late) }}
{{- if $steps }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := ternary "pre-install,pre-upgrade" "post-install,post-upgrade" (eq $job "prepare") }}
  {{- $annotations := dict "helm.sh/hook" $hook "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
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
            {{- if and $values.monitoring.enabled (eq $job "setup") }}
            - name: MONITORING_PASSWORD
              valueFrom:
                secretKeyRef: { name: {{ include "tgcache.secret" $ }}, key: monitoring-password }
            {{- end }}
          {{- include "tgcache.resources" (dict "root" $ "cpu" "100m" "memory" "256Mi" "isJob" true) | nindent 10 }}
{{- end }}
{{- end }}
