{{- if .Values.backup.remote }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs must fail, so that the alert fires and the next one starts.
      activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
      template:
        spec:
          {{- include "tgcache.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "tgcache.container" . | nindent 14 }}
              command: [sh, -c, 'exec tgcache-backup --connect "$NODES" $TLS']
              {{- include "tgcache.rclone" . | nindent 14 }}
                - { name: NODES, value: {{ include "tgcache.nodes" .Release.Name | quote }} }
                - { name: BACKUP_KEEP, value: {{ quote .Values.backup.keep }} }
              # The check loads the keys of a backup.
              resources:
                requests: { cpu: 500m }
                limits: { memory: {{ .Values.memory }} }
{{- end }}
