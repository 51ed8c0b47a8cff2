{{- if and .Values.serviceAccount .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (include "tgcache.account" .) "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
{{- end }}
