# Three nodes, each on a machine of its own. Further replicas become spares.
apiVersion: v1
kind: Service
metadata:
  name: tgcache-peers
  labels: { app: tgcache }
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: tgcache }
  ports:
    - { name: peers, port: 17001 }
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: tgcache
  labels: { app: tgcache }
spec:
  selector: { app: tgcache }
  ports:
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tgcache
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: tgcache }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tgcache
  labels: { app: tgcache }
spec:
  serviceName: tgcache-peers
  replicas: 3
  # A new cluster forms when all first nodes have connected to each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: tgcache }
  template:
    metadata:
      labels: { app: tgcache }
    spec:
      # The node ends itself after at most 30 seconds.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: tgcache }
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: { app: tgcache }
      containers:
        - name: node
          image: tgcache:local
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              case "$TGCACHE_ID" in
                tgcache-[012])
                  export TGCACHE_INITIAL_CLUSTER="$FIRST_NODES" ;;
                *)
                  export TGCACHE_JOIN="$SEEDS" TGCACHE_SPARE=yes ;;
              esac
              exec tgcache-node start
          env:
            - name: TGCACHE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: FIRST_NODES
              value: "tgcache-0=tgcache-0.tgcache-peers:17001,\
                tgcache-1=tgcache-1.tgcache-peers:17001,\
                tgcache-2=tgcache-2.tgcache-peers:17001"
            - name: SEEDS
              value: "tgcache-0.tgcache-peers:17001,\
                tgcache-1.tgcache-peers:17001,\
                tgcache-2.tgcache-peers:17001"
            - name: TGCACHE_CLIENT_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers:7001
            - name: TGCACHE_PEER_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers:17001
            - name: TGCACHE_HTTP_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers:8001
            - name: TGCACHE_MAXMEMORY
              value: auto
            # Clients stay at the address of the service.
            - { name: TGCACHE_MAINT_NOTIFICATIONS, value: "no" }
            # Only shards have a name (README.md).
            - { name: TGCACHE_SHARD_NAME, value: "" }
            - name: TGCACHE_REQUIREPASS
              valueFrom:
                secretKeyRef: { name: tgcache, key: password }
            - name: TGCACHE_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: tgcache, key: cluster-secret }
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: http, containerPort: 8001 }
            - { name: peers, containerPort: 17001 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          # The node stays below this limit, and `maxmemory auto` gives the keys what fits.
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
