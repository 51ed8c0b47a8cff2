# Added to compose.yaml, this lets empty nodes form their cluster from ./tgcache.backup.
services:
  n1:
    environment:
      TGCACHE_RESTORE_FROM: /tmp/tgcache.backup
    volumes: ["./tgcache.backup:/tmp/tgcache.backup:ro"]
