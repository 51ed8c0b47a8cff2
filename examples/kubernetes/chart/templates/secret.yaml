{{- if not .Values.existingSecret }}
{{- $name := include "tgcache.name" . }}
{{- $data := lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict }}
{{- if and (not $data) (include "tgcache.installed" (list . $name)) }}
  {{- fail (printf "The secret %s is missing, and a new one would cut off restarted nodes. Create it again, or set existingSecret" $name) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  # It stays after an uninstall, like the disks.
  {{- include "tgcache.metadata" (dict "root" $ "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
data:
  {{- range list "password" "cluster-secret" "monitoring-password" }}
  {{ . }}: {{ get $data . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}
