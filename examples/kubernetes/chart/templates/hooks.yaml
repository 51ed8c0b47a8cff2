{{- /* Chooses the functions of files/hooks.sh that run before and after the StatefulSets change. */}}
{{- $values := .Values }}
{{- $hasShards := gt (int $values.shards) 1 }}
{{- $sets := include "tgcache.shards" . | fromYaml | values | sortAlpha }}

{{- $checks := list }}
{{- $changes := list }}
{{- range $name := $sets }}
  {{- with include "tgcache.installed" (list $ $name) | fromYaml }}
    {{- range untilStep (add $values.voters $values.spares | int) (max .replicas .voters | int) 1 }}
      {{- $checks = printf "check_removed %s %d %v" $name . $values.voters | append $checks }}
    {{- end }}
    {{- range untilStep (int .voters) (int $values.voters) 1 }}
      {{- $changes = printf "add_voter %s %d" $name . | append $changes }}
    {{- end }}
    {{- /* A node with shard-name refuses keys unless its cluster is a shard already. */}}
    {{- if and $hasShards (not .shard) }}
      {{- $changes = print "enable_shards " $name | append $changes }}
    {{- else if and .shard (not $hasShards) }}
      {{- $changes = print "disable_shards " $name | append $changes }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $setup := list }}
{{- if and $hasShards $values.restore.from .Release.IsInstall }}
  {{- $setup = print "repair_shards " (join " " $sets) | append $setup }}
{{- else if $hasShards }}
  {{- $setup = print "join_shards " (join " " $sets) | append $setup }}
{{- end }}
{{- if $values.monitoring.enabled }}
  {{- $setup = print "create_monitoring_user " .Release.Name | append $setup }}
{{- end }}

{{- range $job, $steps := dict "prepare" (concat $checks $changes) "setup" $setup }}
{{- if $steps }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-{{ $job }}
  annotations:
    helm.sh/hook: {{ ternary "pre-install,pre-upgrade" "post-install,post-upgrade" (eq $job "prepare") }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "tgcache.pod" $ | nindent 6 }}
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
          resources:
            requests: { cpu: 100m }
            limits: { memory: 256Mi }
{{- end }}
{{- end }}
