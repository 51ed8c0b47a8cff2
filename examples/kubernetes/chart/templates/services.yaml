{{- range $name := include "tgcache.shards" . | fromYaml }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: { app: {{ $name }} }
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: peers, port: 17001 }
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  selector: { app: {{ $name }} }
  ports:
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
{{- end }}
