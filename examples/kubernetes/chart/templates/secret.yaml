{{- if not .Values.existingSecret }}
{{- $data := lookup "v1" "Secret" .Release.Namespace .Release.Name | dig "data" dict }}
{{- if and (not $data) (include "tgcache.installed" (list . .Release.Name)) }}
  {{- fail (printf "The secret %s is missing, and a new one would cut off restarted nodes. Create it again, or set existingSecret" .Release.Name) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  # It stays after an uninstall, like the disks.
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- range list "password" "cluster-secret" "monitoring-password" }}
  {{ . }}: {{ get $data . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}
