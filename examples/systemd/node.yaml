# The settings of this machine's node. After a change, run: tgcache-node restart
id: n1
client-listen: 10.0.0.1:7001
peer-listen: 10.0.0.1:17001
http-listen: 10.0.0.1:8001
data-dir: /var/lib/tgcache
initial-cluster: n1=10.0.0.1:17001,n2=10.0.0.2:17001,n3=10.0.0.3:17001

# The node and its cache fit into this. Leave the system about 1 GB on top of it.
memory-limit: 4gb
memory-reserve: normal
maxmemory: auto
# List the prefixes of your cached values, so that a full cache can evict them. Values from
# guarded fills don't need this. See docs/operate/eviction.md.
# evict-prefixes: "page: product:"

backup-dir: /var/lib/tgcache-backups
backup-interval: 1d
backup-keep: 3

# The client port stays closed until the node can serve, so proxies and clients try another node.
listen-when-ready: yes
# Let pages that are still rendering finish when the node stops.
shutdown-grace-ms: 2000
