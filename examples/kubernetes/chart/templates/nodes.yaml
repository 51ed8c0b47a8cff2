{{- $values := .Values }}
{{- $hasShards := gt (int $values.shards) 1 }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $values.tls.secret) }}
{{- $settings := dict "maxmemory" "auto" "maint-notifications" "no" }}
{{- if $values.tls.secret }}
  {{- $settings = merge $settings (dict
    "tls-port" "7001" "tls-replication" "yes" "http-tls" "yes" "tls-auth-clients" "no"
    "tls-cert-file" "/tls/tls.crt" "tls-key-file" "/tls/tls.key" "tls-ca-cert-file" "/tls/ca.crt"
    "tls-peer-names" (print .Release.Name ".$(DOMAIN)")) }}
{{- end }}
{{- if $values.restore.from }}
  {{- $_ := set $settings "restore-from" (ternary "/scratch/restore" "/scratch/restore/tgcache.backup" $hasShards) }}
{{- end }}
{{- range $key, $value := $values.settings }}
  {{- /* YAML reads yes and no as booleans, and Helm prints large numbers with an exponent. */}}
  {{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end }}
  {{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
  {{- $_ := set $settings $key $value }}
{{- end }}

{{- range $shard, $name := include "tgcache.shards" . | fromYaml }}
{{- $members := list }}
{{- $seeds := list }}
{{- range until (int $values.voters) }}
  {{- $seeds = printf "%s-%d.%s-peers:17001" $name . $name | append $seeds }}
  {{- $members = printf "%s-%d=%s" $name . (last $seeds) | append $members }}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ add $values.voters $values.spares }}
  # A new cluster forms when all first nodes have connected to each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: { app: {{ $name }} }
    spec:
      {{- include "tgcache.pod" $ | nindent 6 }}
      # The node ends itself after at most 30 seconds.
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: { app: {{ $name }} }
      {{- if $values.restore.from }}
      initContainers:
        - name: download
          {{- include "tgcache.container" $ | nindent 10 }}
          command:
            - bash
            - -c
            - |
              {{- $.Files.Get "files/download.sh" | trim | nindent 14 }}
          {{- include "tgcache.rclone" $ | nindent 10 }}
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: NODES, value: {{ include "tgcache.nodes" $name | quote }} }
            - { name: BACKUP, value: {{ quote $values.restore.from }} }
            - { name: FILES, value: {{ ternary (printf "manifest.json %s.backup" $shard) "tgcache.backup" $hasShards }} }
          resources:
            requests: { cpu: 100m }
            limits: { memory: 512Mi }
      {{- end }}
      containers:
        - name: node
          {{- include "tgcache.container" $ | nindent 10 }}
            - { name: data, mountPath: /data }
          command:
            - sh
            - -c
            - |
              if [ "${TGCACHE_ID##*-}" -lt {{ $values.voters }} ]; then
                export TGCACHE_INITIAL_CLUSTER="$FIRST_NODES"
              else
                export TGCACHE_JOIN="$SEEDS" TGCACHE_SPARE=yes
              fi
              exec tgcache-node start
          env:
            {{- include "tgcache.login" $ | nindent 12 }}
            - name: TGCACHE_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: {{ include "tgcache.secret" $ }}, key: cluster-secret }
            - name: TGCACHE_SECOND_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: {{ include "tgcache.secret" $ }}, key: second-cluster-secret, optional: true }
            - name: TGCACHE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: FIRST_NODES
              value: {{ join "," $members }}
            - name: SEEDS
              value: {{ join "," $seeds }}
            - name: TGCACHE_CLIENT_ADVERTISE
              value: $(TGCACHE_ID).{{ $name }}-peers.$(DOMAIN):7001
            - name: TGCACHE_PEER_ADVERTISE
              value: $(TGCACHE_ID).{{ $name }}-peers:17001
            - name: TGCACHE_HTTP_ADVERTISE
              value: $(TGCACHE_ID).{{ $name }}-peers.$(DOMAIN):8001
            # These are the options for tgcache-node in `kubectl exec`.
            - name: CONNECT
              value: --connect $(TGCACHE_CLIENT_ADVERTISE) $(TLS)
            - { name: TGCACHE_SHARD_NAME, value: {{ ternary $shard "" $hasShards | quote }} }
            # A full cache evicts any key by default. For locks and jobs, see docs/eviction.md.
            {{- range $key, $value := $settings }}
            - { name: TGCACHE_{{ upper $key | replace "-" "_" }}, value: {{ quote $value }} }
            {{- end }}
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: http, containerPort: 8001 }
            - { name: peers, containerPort: 17001 }
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
          # The service needs a moment to stop sending new connections here.
          lifecycle:
            preStop:
              exec: { command: [sleep, "3"] }
          # The node stays below this limit, and `maxmemory auto` gives the keys what fits.
          resources:
            requests: { cpu: {{ quote $values.cpu }}, memory: {{ $values.memory }} }
            limits: { memory: {{ $values.memory }} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $values.disk }} }
{{- end }}
