{{- range $shard, $name := include "tgcache.shards" . | fromYaml }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (print $name "-peers") "labels" (dict "app" $name)) | nindent 2 }}
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: {{ quote $name }} }
  ports:
    - { name: peers, port: 17001 }
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" (ternary (include "tgcache.service" $) $name (eq $shard "a")) "labels" (dict "app" $name)) | nindent 2 }}
spec:
  selector: { app: {{ quote $name }} }
  ports:
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
{{- end }}
