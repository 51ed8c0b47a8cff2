# Three nodes. Applications join the network `tgcache` and connect to n1:7001, n2:7001 and n3:7001.
# The project's name belongs in .env (see README.md). A `name` here would rename existing volumes.

x-node: &node
  build: { context: ../.., dockerfile: examples/docker/Dockerfile }
  # The node stays below this limit, and `maxmemory auto` gives the keys what fits.
  mem_limit: 2g
  restart: unless-stopped
  # The node ends itself after at most 30 seconds.
  stop_grace_period: 40s
  networks: [tgcache]
  # Docker's default driver doesn't rotate logs. This one does, but it overrides the daemon's choice.
  # logging: { driver: local }
  ulimits:
    nofile: 65536
  # A container is healthy when its node can serve. The image's own check only tests liveness.
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      # Starting Node.js is expensive, so only TLS uses it. A TLS port answers plain text with 400.
      - |
        if [[ ! $${TGCACHE_HTTP_TLS,,} =~ yes|true|on ]]; then
          exec 3<>/dev/tcp/127.0.0.1/8001 || exit 1
          printf 'GET /readyz HTTP/1.0\r\nHost: 127.0.0.1:8001\r\n\r\n' >&3
          read -r -d '' _ status _ <&3
          [ "$$status" = 200 ] && exit 0
          [ "$$status" = 400 ] || exit 1
        fi
        exec node -e "require('https').get('https://127.0.0.1:8001/readyz', { rejectUnauthorized: false }, (reply) => process.exit(reply.statusCode === 200 ? 0 : 1))"
    interval: 5s
    timeout: 3s
    # Loading a large cache takes minutes. The first successful check ends this period.
    start_period: 10m

x-settings: &settings
  TGCACHE_INITIAL_CLUSTER: n1=n1:17001,n2=n2:17001,n3=n3:17001
  TGCACHE_MAXMEMORY: auto
  # List the prefixes of your cached values, so that a full cache can evict them. Values from
  # guarded fills don't need this. See docs/operate/eviction.md.
  # TGCACHE_EVICT_PREFIXES: "page: product:"
  # Clients stay at the address that they were given, such as a published port.
  TGCACHE_MAINT_NOTIFICATIONS: "no"
  # The client port stays closed until the node can serve, so clients try another node.
  TGCACHE_LISTEN_WHEN_READY: "yes"
  TGCACHE_SHUTDOWN_GRACE_MS: "2000"
  TGCACHE_REQUIREPASS: ${TGCACHE_REQUIREPASS:?is the password of the clients}
  TGCACHE_CLUSTER_SECRET: ${TGCACHE_CLUSTER_SECRET:?is the secret of the nodes, with 16 characters or more}

services:
  n1:
    <<: *node
    environment:
      <<: *settings
      TGCACHE_ID: n1
      TGCACHE_CLIENT_ADVERTISE: n1:7001
      TGCACHE_HTTP_ADVERTISE: n1:8001
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:8001:8001"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    environment:
      <<: *settings
      TGCACHE_ID: n2
      TGCACHE_CLIENT_ADVERTISE: n2:7001
      TGCACHE_HTTP_ADVERTISE: n2:8001
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:8002:8001"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    environment:
      <<: *settings
      TGCACHE_ID: n3
      TGCACHE_CLIENT_ADVERTISE: n3:7001
      TGCACHE_HTTP_ADVERTISE: n3:8001
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:8003:8001"]
    volumes: ["n3:/data"]

networks:
  tgcache:
    name: tgcache

volumes:
  n1:
  n2:
  n3:
