# Spreads keys over the clusters behind haproxy.cfg. See docs/scale/shards.md.
cache:
  listen: 127.0.0.1:6400
  redis: true
  hash: murmur
  distribution: ketama
  # Keys with the same text in braces are in the same cluster.
  hash_tag: "{}"
  # With true, the keys of a cluster would go to another one during a failover. Reads would then
  # miss acknowledged writes, and later find old values.
  auto_eject_hosts: false
  # With more connections, the pipelined commands of one client could overtake each other.
  server_connections: 1
  # Milliseconds until a command gets an error.
  timeout: 10000
  # The names decide where a key belongs, so they must never change. The addresses may.
  servers:
    - 127.0.0.1:6401:1 a
    - 127.0.0.1:6402:1 b
