# As a dependency, the chart accepts this for its `condition`.
enabled: true
# The name of the objects in place of that of the release. It cannot change later.
fullnameOverride: ""
# The name of the Service for clients, if it is not that name. A dependency without fullnameOverride
# uses RELEASE-tgcache.
serviceName: ""

# The image of examples/docker/Dockerfile, and the names of secrets for its registry.
image: tgcache:local
imagePullSecrets: []

# Nodes of each shard: 3 or 5 that vote, and spares that replace a lost one.
voters: 3
spares: 0
# With more than one, clients need cluster mode. The shards are called a, b, c and so on.
shards: 1

# Resources of each node. 2Gi of memory hold 1290 MiB of keys. Up to that size, the setting
# `memory-reserve: small` lets them hold more (see "Small nodes" in docs/operate/sizing.md).
cpu: 2
memory: 2Gi
disk: 10Gi
storageClass: ""
# Allows a disk that is smaller than the keys that the memory holds. Five times their size is right.
allowSmallDisk: false
# Allows an upgrade that may evict keys: less memory, a lower limit, or less protection.
allowLessMemory: false
# Allows an upgrade while a pod is down, although the restart of another then stops the service.
allowDowntime: false

# Further settings of the nodes. By default, a full cache only evicts keys that can be loaded again,
# so list the prefixes of a plain Redis client's cached values in evict-prefixes. An upgrade also
# applies the shared settings that it changes.
settings: {}

# Further requests and limits, which win over `cpu` and `memory`. Jobs get them too, but keep their
# own memory and request of CPU unless jobResources has others.
resources: {}
jobResources: {}
# The next values apply to the pods of nodes and of jobs. Remove a default with null: OpenShift needs
# that for runAsUser, runAsGroup and fsGroup.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# A podAntiAffinity is only for the nodes, and replaces the rule that each needs its own machine.
affinity: {}
# A constraint without a labelSelector spreads the nodes of each shard.
topologySpreadConstraints: []
priorityClassName: ""
serviceAccount:
  create: false
  name: ""
  annotations: {}
  automount: false
# These are added to all objects, and the labels to the pods too.
commonAnnotations: {}
commonLabels: {}

# A secret with `password`, `cluster-secret` and, for monitoring, `monitoring-password`.
# Without one, the chart creates random ones.
existingSecret: ""
clusterDomain: cluster.local

tls:
  # A secret with tls.crt, tls.key and ca.crt. With one, all ports use only TLS.
  secret: ""

monitoring:
  # Adds a PodMonitor and a PrometheusRule for the Prometheus Operator, and a dashboard for Grafana.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

backup:
  # A remote of rclone and a path, such as store:bucket/tgcache. Empty means no backups.
  remote: ""
  # A secret with the variables that define this remote, such as RCLONE_CONFIG_STORE_TYPE.
  secret: ""
  schedule: "0 3 * * *"
  keep: 7
  timeoutSeconds: 10800

restore:
  # The name of a backup in backup.remote. Only a cluster whose disks are all empty restores it.
  from: ""
