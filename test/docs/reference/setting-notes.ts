/**
 * What the page of all settings says in addition to the text of `--help`. The page cannot be
 * generated if a note names a setting that does not exist.
 */
export const settingNotes: Readonly<Record<string, string>> = {
  'maxmemory-policy': 'See [Eviction](../operate/eviction.md).',
  'keep-prefixes': 'See [Eviction](../operate/eviction.md).',
  'command-memory-limit': 'See [Limits](limits.md#work-and-memory-of-one-command).',
  'command-work-limit': 'After an upgrade, it and `command-memory-limit` are 0 until you set them.',
  'default-ttl': 'See [protected keys](../operate/eviction.md#what-is-never-evicted).',
  'read-consistency':
    'With `lease-all` every node has a [lease](../guarantees.md#leases), with `lease` only the ' +
    'leader.',
  'replica-reads': 'With `local` they also work without a leader.',
  'lost-pops':
    'For all blocking commands: with `return` it [returns to its ' +
    'key](../develop/queues.md) also if its ' +
    'node is lost, and with `drop` never. The reset must come before the next command.',
  'follower-writes':
    '`auto` forwards them unless the connection has sent `READONLY`. See ' +
    '[Clients](../develop/redis-clients.md).',
  'leader-zone':
    'Nodes get their [zone](../scale/regions.md) with `--zone`. Set this on all nodes.',
  'http-allow-origin':
    'They are separated by spaces, and look like `https://app.example`. See ' +
    '[HTTP](../develop/http.md).',
  'cluster-enabled': 'See [Clients](../develop/redis-clients.md).',
  'pubsub-counts': 'See [Clients](../develop/redis-clients.md#clients-that-count-subscribers).',
  'cluster-masters': 'See [Clients](../develop/redis-clients.md).',
  durability:
    'With `os` a write survives the end of the process, but after a power failure a node may ' +
    'refuse its directory.',
  storage: '`files` is [faster](../operate/tuning.md#storage) with many large values.',
  'max-staleness-ms':
    'A node whose data may be older refuses local reads, and empties ' +
    '[client-side caches](../develop/watching-keys.md).',
  'replace-after': 'See [Spare nodes](../operate/production.md#spare-nodes).',
  requirepass:
    '`CONFIG SET` changes one node, but [all](../operate/access.md#set-a-password) once ' +
    '`ACL SETUSER` has ' +
    'set a password, or shards share their users.',
  'protected-mode': 'What counts is the password of the default user.',
  maxclients: 'It is lower if the process may not open that many files (`ulimit -n`).',
  'io-processes':
    'They read and write with and without TLS, so that the node can ' +
    '[use more cores](../operate/tuning.md#many-clients).',
  'client-output-buffer-limit':
    'A client is closed at the limit. 0 means no limit except 2 GiB of memory.',
  'notify-keyspace-events':
    'See [Keyspace notifications](redis-compatibility.md#keyspace-notifications).',
  'cluster-secret': 'It has 16 to 512 characters.',
  'undo-window': 'See [Undo a mistake](../operate/undo-a-mistake.md).',
  'restore-from': 'It never replaces data. See [Restore](../operate/backups.md#restore).',
  'backup-dir': 'See [Backups](../operate/backups.md).',
  'queue-stuck-ms':
    'Only [queues](../develop/queues.md) with jobs count. Set it above the time of your ' +
    'longest job.',
  'tls-port':
    'It is on the host of `client-listen`. `client-listen HOST:0` also means no port for plain ' +
    'text.',
  'tls-cert-file': 'All files for TLS are read again when they change, and with `CONFIG SET`.',
  'tls-peer-names':
    'Examples are `tgcache://payments/node/{id}` and `{id}.cache.example`. A name without `{id}` ' +
    'is one that all nodes share.',
};
