# The settings that a cluster keeps in its log, with their defaults.
cluster-enabled: "yes"
command-memory-limit: auto
command-work-limit: "150000000"
databases: "16"
default-ttl: "0"
evict-prefixes: ""
evictable-queues: ""
keep-prefixes: ""
max-ttl: "0"
maxkeys: "0"
maxmemory: "0"
maxmemory-policy: reloadable-tlru
notify-keyspace-events: ""
replace-after: "300"
verify-interval: "21600"
