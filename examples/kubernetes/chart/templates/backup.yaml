{{- if .Values.backup.remote }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (print (include "tgcache.name" $) "-backup")) | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs must fail, so that the alert fires and the next one starts.
      activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
      template:
        {{- include "tgcache.pod" (dict "root" $) | nindent 8 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "tgcache.container" . | nindent 14 }}
              command: [sh, -c, 'exec tgcache-backup --connect "$NODES" $TLS']
              {{- include "tgcache.rclone" . | nindent 14 }}
                - { name: NODES, value: {{ include "tgcache.nodes" (include "tgcache.name" $) | quote }} }
                - { name: BACKUP_KEEP, value: {{ quote .Values.backup.keep }} }
              # The check loads the keys of a backup.
              {{- include "tgcache.resources" (dict "root" $ "cpu" "500m" "memory" (include "tgcache.memory" $) "isJob" true) | nindent 14 }}
{{- end }}
