# The image of examples/docker/Dockerfile, and the names of secrets for its registry.
image: tgcache:local
imagePullSecrets: []

# Nodes of each shard: 3 or 5 that vote, and spares that replace a lost one.
voters: 3
spares: 0
# With more than one, clients need cluster mode. The shards are called a, b, c and so on.
shards: 1

# Resources of each node. 2Gi of memory hold 1290 MiB of keys.
cpu: 2
memory: 2Gi
disk: 10Gi
storageClass: ""
nodeSelector: {}
tolerations: []
# Allows an upgrade to lower `memory` or memory-limit, which evicts the keys that no longer fit.
allowLessMemory: false
# Allows an upgrade while a pod is down, although the restart of another then stops the service.
allowDowntime: false

# Further settings of the nodes. A full cache evicts any key by default: for locks and jobs, set
# keep-prefixes or maxmemory-policy. After the installation, shared settings need CONFIG SET.
settings: {}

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
