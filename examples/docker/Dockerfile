# In the root of a clone: docker build --tag tgcache:local --file examples/docker/Dockerfile .
FROM node:24-bookworm-slim AS build
WORKDIR /source
COPY . .
RUN node .ci/release.mjs --package-only \
  && npm install --global --prefix /installed ./release/tgcache-*.tgz

FROM node:24-bookworm-slim
# Backups need rclone, and the jobs of the Helm chart also redis-cli.
# Docker puts an unknown `--user` into the group root, so that group may also write to /data.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates rclone redis-tools \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o node -g root -m 770 /data
COPY --from=build /installed /usr/local
COPY examples/rclone/tgcache-backup /usr/local/bin/
# This is the user node. Kubernetes can check runAsNonRoot only by its number.
USER 1000:1000
VOLUME /data
# [::] stands for all addresses of IPv4, and of IPv6 if the system has it.
ENV TGCACHE_DATA_DIR=/data \
  TGCACHE_CLIENT_LISTEN=[::]:7001 \
  TGCACHE_PEER_LISTEN=[::]:17001 \
  TGCACHE_HTTP_LISTEN=[::]:8001
EXPOSE 7001 8001 17001
# Starting Node.js takes more CPU time than an idle node, so only TLS uses it. If TLS wasn't enabled
# with the variable, the node answers plain text with status 400.
HEALTHCHECK --interval=5s --timeout=15s --start-period=60s \
  CMD ["bash", "-c", "\
  if [[ ! ${TGCACHE_HTTP_TLS,,} =~ yes|true|on ]]; then \
    exec 3<>/dev/tcp/127.0.0.1/8001 || exit 1; \
    printf 'GET /livez HTTP/1.0\\r\\nHost: 127.0.0.1:8001\\r\\n\\r\\n' >&3; \
    read -r -t 3 -d '' _ status _ <&3; \
    [ \"$status\" = 200 ] && exit 0; \
    [ \"$status\" = 400 ] || exit 1; \
  fi; \
  exec node -e \"require('https').get('https://127.0.0.1:8001/livez', { rejectUnauthorized: false }, (reply) => process.exit(reply.statusCode === 200 ? 0 : 1))\""]
ENTRYPOINT ["tgcache-node", "start"]
