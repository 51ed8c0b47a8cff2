# Added to compose.yaml, this lets empty nodes form their cluster from ./tgcache.backup.
services:
  n1:
    environment:
      TGCACHE_RESTORE_FROM: /tmp/tgcache.backup
    volumes:
      - type: bind
        source: ./tgcache.backup
        target: /tmp/tgcache.backup
        read_only: true
        # Otherwise, Docker would create a directory in place of a missing backup.
        bind: { create_host_path: false }
