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
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s \
  CMD ["node", "-e", "process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0'; fetch((process.env.TGCACHE_HTTP_TLS === 'yes' ? 'https' : 'http') + '://127.0.0.1:8001/livez').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["tgcache-node", "start"]
