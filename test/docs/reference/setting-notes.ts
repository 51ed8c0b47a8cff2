/**
 * What the page of all settings says in addition to the text of `--help`. The page cannot be
 * generated if a note names a setting that does not exist.
 */
export const settingNotes: Readonly<Record<string, string>> = {
  'memory-reserve': 'See [Sizing](../operate/sizing.md#small-nodes).',
  'maxmemory-policy': 'See [Eviction](../operate/eviction.md).',
  'evict-prefixes': 'See [Eviction](../operate/eviction.md).',
  'keep-prefixes': 'See [Eviction](../operate/eviction.md).',
  'evictable-queues': 'See [Queues](../develop/queues.md#let-late-replies-be-evicted).',
  'command-memory-limit': 'See [Limits](limits.md#work-and-memory-of-one-command).',
  'default-ttl': 'See [protected keys](eviction-policies.md#protected-keys).',
  'read-consistency': 'See [Leases](../guarantees.md#leases).',
  'replica-reads': 'With `local`, these reads work even without a leader.',
  'lost-pops':
    'This applies to all [blocking commands](redis-compatibility.md#blocking-commands). ' +
    'See [Queues](../develop/queues.md#when-a-node-or-a-worker-fails).',
  'follower-writes': 'See [Clients](../develop/redis-clients.md#writes-at-a-follower).',
  'leader-zone':
    'Use `--zone` to give each node a [zone](../scale/regions.md), and set `leader-zone` on ' +
    'all nodes.',
  'http-allow-origin':
    'Separate origins such as `https://app.example` with spaces. See [HTTP](../develop/http.md).',
  'cluster-enabled': 'See [Clients](../develop/redis-clients.md).',
  'pubsub-counts': 'See [Clients](../develop/redis-clients.md#clients-that-count-subscribers).',
  'cluster-masters': 'See [Clients](../develop/redis-clients.md).',
  durability:
    'With `os`, writes survive a process crash, but may not survive a ' +
    '[power failure](../operate/backups.md#after-a-power-failure-with-durability-os).',
  storage: '`files` needs [less CPU time](../operate/tuning.md#storage) with many large values.',
  'max-staleness-ms': 'See [Stale reads](redis-compatibility.md#stale-reads).',
  'replace-after': 'See [Spare nodes](../operate/production.md#spare-nodes).',
  requirepass: '`CONFIG SET` changes it on [all nodes](../operate/access.md#set-a-password).',
  'protected-mode': "Only the default user's password counts.",
  maxclients: 'The open file limit (`ulimit -n`) can lower it.',
  'io-processes':
    'They handle TLS connections too. See [Tuning](../operate/tuning.md#many-clients).',
  'client-output-buffer-limit':
    'A client that reaches the limit is disconnected. With 0, the only limit is 2 GiB of memory.',
  'notify-keyspace-events':
    'See [Keyspace notifications](redis-compatibility.md#keyspace-notifications).',
  'cluster-secret': 'It must be 16 to 512 characters long.',
  'undo-window': 'See [Undo a mistake](../operate/undo-a-mistake.md).',
  'restore-from':
    'Existing data is never overwritten. See [Restore](../operate/backups.md#restore).',
  'backup-dir': 'See [Backups](../operate/backups.md).',
  'queue-stuck-ms':
    'This only applies to [queues](../develop/queues.md#watch-queues) that contain jobs.',
  'tls-port':
    'The port is opened on the `client-listen` host. You can also turn off the plain-text ' +
    'port with `client-listen HOST:0`.',
  'tls-cert-file': 'All TLS files are reloaded when they change, and on `CONFIG SET`.',
  'tls-peer-names': 'See [TLS](../operate/tls.md#between-nodes).',
};
