{{- if .Values.monitoring.enabled }}
{{- $name := include "tgcache.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $job := printf "%s/%s" $namespace $name }}
# A PodMonitor reads also the name of its user from a secret.
apiVersion: v1
kind: Secret
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (print $name "-monitoring")) | nindent 2 }}
data:
  user: {{ b64enc "monitoring" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" $name "labels" .Values.monitoring.labels) | nindent 2 }}
spec:
  selector:
    matchExpressions:
      - { key: app, operator: In, values: {{ include "tgcache.shards" . | fromYaml | values | sortAlpha | toJson }} }
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: 10s
      basicAuth:
        username: { name: {{ $name }}-monitoring, key: user }
        password: { name: {{ include "tgcache.secret" . }}, key: monitoring-password }
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-0.{{ $name }}-peers.{{ $namespace }}.svc.{{ $.Values.clusterDomain }}
        ca:
          secret: { name: {{ quote . }}, key: ca.crt }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
        - { action: replace, targetLabel: cluster, sourceLabels: [__meta_kubernetes_pod_label_app] }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" $name "labels" .Values.monitoring.labels) | nindent 2 }}
spec:
  groups:
    - name: {{ $job }}
      rules:
        {{- $labels := dict "namespace" $namespace "job" $job }}
        {{- range (.Files.Get "files/alerts.yml" | fromYaml | dig "groups" list | first).rules }}
        {{- if ne .alert "TgcacheUploadFails" }}
        {{- $expr := include "tgcache.scoped" (list $job .expr) }}
        - {{ merge (dict "expr" $expr "labels" (deepCopy $labels)) . | toYaml | indent 10 | trim }}
        {{- end }}
        {{- end }}
        # A pod that does not run is no target, so TgcacheNodeDown misses it.
        - alert: TgcachePodMissing
          expr: (count(up{job="{{ $job }}"}) or vector(0)) < {{ add .Values.voters .Values.spares | mul .Values.shards }}
          for: 5m
          labels: {{ merge (dict "severity" "critical") $labels | toJson }}
          annotations:
            summary: A pod of {{ $job }} isn't running, or Prometheus can't discover it
            action: Run kubectl describe pod to see what it is waiting for.
            manual: docs/reference/findings-and-alerts.md
        {{- if .Values.backup.remote }}
        {{- $of := printf "{namespace=%q, cronjob=\"%s-backup\"}" $namespace $name }}
        - alert: TgcacheUploadFails
          expr: >-
            max(kube_job_status_start_time{namespace="{{ $namespace }}", job_name=~"{{ $name }}-backup-[0-9]+"}
            and on (namespace, job_name) kube_job_failed{condition="true"} == 1)
            > (max(kube_cronjob_status_last_successful_time{{ $of }}) or vector(0))
            or max(absent(kube_cronjob_status_active{{ $of }}))
          for: 5m
          labels: {{ merge (dict "severity" "warning") $labels | toJson }}
          annotations:
            summary: The last backup of {{ $job }} has failed, or kube-state-metrics does not report it
            action: Check the log of the latest {{ $name }}-backup job.
            manual: docs/reference/findings-and-alerts.md
        {{- end }}
---
{{- $dashboard := .Files.Get "files/dashboard.json" | fromJson }}
{{- range $dashboard.panels }}
  {{- range .targets }}{{ $_ := include "tgcache.scoped" (list $job .expr) | set . "expr" }}{{ end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (print $name "-dashboard") "labels" (dict "grafana_dashboard" "1")) | nindent 2 }}
data:
  {{ $namespace }}-{{ $name }}.json: {{ merge (dict "title" (print "tgcache " $job) "uid" (sha1sum $job)) $dashboard | toJson | quote }}
{{- end }}
