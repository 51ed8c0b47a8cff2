{{- $values := .Values }}
{{- $hasShards := gt (int $values.shards) 1 }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $values.tls.secret) }}
{{- $settings := include "tgcache.settings" . | fromJson }}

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
  {{- include "tgcache.metadata" (dict "root" $ "name" $name) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ quote $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "tgcache.metadata" (dict "root" $ "name" $name "labels" (dict "app" $name) "annotations" (dict "tgcache/chart" $.Chart.Name)) | nindent 2 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ add $values.voters $values.spares }}
  # A new cluster forms when all first nodes have connected to each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ quote $name }} }
  template:
    {{- include "tgcache.pod" (dict "root" $ "app" $name) | nindent 4 }}
      # The node ends itself after at most 30 seconds.
      terminationGracePeriodSeconds: 40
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
          {{- include "tgcache.resources" (dict "root" $ "cpu" "100m" "memory" "512Mi" "isJob" true) | nindent 10 }}
      {{- end }}
      containers:
        - name: node
          {{- include "tgcache.container" $ | nindent 10 }}
            - { name: data, mountPath: /data }
          command:
            - sh
            - -c
            - |
              [ -z "$STOPPED" ] || exec node --eval "$PLACEHOLDER"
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
            # While this ConfigMap exists, new pods run no node, so that tools can use their disks.
            - name: STOPPED
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-maintenance, key: stopped, optional: true }
            - name: PLACEHOLDER
              value: |
                {{- $.Files.Get "files/placeholder.cjs" | trim | nindent 16 }}
            - { name: TMPDIR, value: /scratch }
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
            # By default, a full cache only evicts reloadable keys. See docs/operate/eviction.md.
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
          {{- include "tgcache.resources" (dict "root" $ "cpu" $values.cpu "memory" (include "tgcache.memory" $)) | nindent 10 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ include "tgcache.size" $values.disk | quote }} }
{{- end }}
