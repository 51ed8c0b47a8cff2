# `npm run manifest` writes this file from the chart. Edit only a copy of it.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "tgcache"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: "tgcache" }
---
apiVersion: v1
kind: Service
metadata:
  name: "tgcache-peers"
  labels: {"app":"tgcache"}
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: "tgcache" }
  ports:
    - { name: peers, port: 17001 }
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: "tgcache"
  labels: {"app":"tgcache"}
spec:
  selector: { app: "tgcache" }
  ports:
    - { name: clients, port: 7001 }
    - { name: http, port: 8001 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "tgcache"
  labels: {"app":"tgcache"}
  annotations: {"tgcache/chart":"tgcache"}
spec:
  serviceName: tgcache-peers
  replicas: 3
  # A new cluster forms when all first nodes have connected to each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: "tgcache" }
  template:
    metadata:
      labels: {"app":"tgcache"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app: tgcache
              topologyKey: topology.kubernetes.io/zone
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app: tgcache
            topologyKey: kubernetes.io/hostname
      volumes:
        - { name: scratch, emptyDir: {} }
      # The node ends itself after at most 30 seconds.
      terminationGracePeriodSeconds: 40
      containers:
        - name: node
          image: "tgcache:local"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: scratch, mountPath: /scratch }
            - { name: data, mountPath: /data }
          command:
            - sh
            - -c
            - |
              [ -z "$STOPPED" ] || exec node --eval "$PLACEHOLDER"
              if [ "${TGCACHE_ID##*-}" -lt 3 ]; then
                export TGCACHE_INITIAL_CLUSTER="$FIRST_NODES"
              else
                export TGCACHE_JOIN="$SEEDS" TGCACHE_SPARE=yes
              fi
              exec tgcache-node start
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: DOMAIN
              value: $(NAMESPACE).svc.cluster.local
            - name: TLS
              value: ""
            - name: TGCACHE_REQUIREPASS
              valueFrom:
                secretKeyRef: { name: "tgcache", key: password }
            - name: TGCACHE_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: "tgcache", key: cluster-secret }
            - name: TGCACHE_SECOND_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: "tgcache", key: second-cluster-secret, optional: true }
            - name: TGCACHE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # While this ConfigMap exists, new pods run no node, so that tools can use their disks.
            - name: STOPPED
              valueFrom:
                configMapKeyRef: { name: tgcache-maintenance, key: stopped, optional: true }
            - name: PLACEHOLDER
              value: |
                // Answers the probes in place of a stopped node: the pod is alive, and not ready.
                const { TLS, TGCACHE_HTTP_LISTEN } = process.env;
                const read = (name) => (TLS ? require('node:fs').readFileSync(`/tls/tls.${name}`) : undefined);
                const answer = ({ url }, response) => response.writeHead(url === '/livez' ? 200 : 503).end();
                const host = TGCACHE_HTTP_LISTEN.replace(/\[::]|\[|]|:8001/g, '') || undefined;
                require(TLS ? 'node:https' : 'node:http')
                  .createServer({ cert: read('crt'), key: read('key') }, answer)
                  .listen(8001, host, () => console.log('The node is stopped for maintenance'));
                process.on('SIGTERM', () => process.exit());
            - { name: TMPDIR, value: /scratch }
            - name: FIRST_NODES
              value: tgcache-0=tgcache-0.tgcache-peers:17001,tgcache-1=tgcache-1.tgcache-peers:17001,tgcache-2=tgcache-2.tgcache-peers:17001
            - name: SEEDS
              value: tgcache-0.tgcache-peers:17001,tgcache-1.tgcache-peers:17001,tgcache-2.tgcache-peers:17001
            - name: TGCACHE_CLIENT_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers.$(DOMAIN):7001
            - name: TGCACHE_PEER_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers:17001
            - name: TGCACHE_HTTP_ADVERTISE
              value: $(TGCACHE_ID).tgcache-peers.$(DOMAIN):8001
            # These are the options for tgcache-node in `kubectl exec`.
            - name: CONNECT
              value: --connect $(TGCACHE_CLIENT_ADVERTISE) $(TLS)
            - { name: TGCACHE_SHARD_NAME, value: "" }
            # By default, a full cache only evicts reloadable keys. See docs/operate/eviction.md.
            - { name: TGCACHE_MAINT_NOTIFICATIONS, value: "no" }
            - { name: TGCACHE_MAXMEMORY, value: "auto" }
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: http, containerPort: 8001 }
            - { name: peers, containerPort: 17001 }
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTP }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTP }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTP }
            periodSeconds: 2
            timeoutSeconds: 2
          # The service needs a moment to stop sending new connections here.
          lifecycle:
            preStop:
              exec: { command: [sleep, "3"] }
          # The node stays below this limit, and `maxmemory auto` gives the keys what fits.
          resources:
            requests: {"cpu":"2","memory":"2Gi"}
            limits: {"memory":"2Gi"}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: "10Gi" }
