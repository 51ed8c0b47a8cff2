/**
 * The table of all settings: name, default, valid values, whether a setting can change at runtime,
 * and whether all nodes share it through the log. Names and units are those of Redis if Redis has
 * the setting. CONFIG GET, CONFIG SET, --set, the environment, the file and --help all use this
 * table. To add a setting, add a row here, run `npm run docs`, and read it from Settings.
 */

import { z } from 'zod';
import { agreedLimits } from '../agreed-limits.js';
import { limits } from '../limits.js';

/** Converts the text that an operator writes to the format of CONFIG GET. */
type Schema = z.ZodType<string, string>;

export interface Setting {
  readonly name: string;
  /** In the format of CONFIG GET. */
  readonly default: string;
  readonly schema: Schema;
  /** Whether CONFIG SET can change the setting at runtime. */
  readonly live: boolean;
  /** See SettingsAccess.isClusterWide(). */
  readonly clusterWide: boolean;
  /** False if the setting exists only to give a clear error. */
  readonly isSupported: boolean;
  readonly doc: string;
  /**
   * Keeps the value out of error messages and logs, and with `from-clients` also out of CONFIG GET.
   */
  readonly secret?: 'from-logs' | 'from-clients';
  /** See SettingsAccess.isFile(). */
  readonly isFile?: true;
  /** Merges a partial new value into the previous value. */
  readonly merge?: (previous: string, given: string) => string;
  /**
   * Returns a warning for the operator about a valid value, or null. The caller prepends the
   * setting's name.
   */
  readonly remark?: (given: string) => string | null;
}

type Units = ReadonlyMap<string, number>;

const KiB = 1024;
const MiB = 1024 * KiB;
const GiB = 1024 * MiB;
const int32Max = 2 ** 31 - 1;
/** Maximum TTL, about 30,000 years. Longer deadlines in ms would not be safe integers. */
const secondsMax = 1e12;

/** Units as in redis.conf, where 1k is 1000 and 1kb is 1024, and as in Kubernetes, such as 1Ki. */
const sizes: Units = new Map([
  ['', 1],
  ['b', 1],
  ...['k', 'm', 'g'].flatMap((letter, at): [string, number][] => [
    [letter, 1000 ** (at + 1)],
    ...['b', 'i', 'ib'].map((end): [string, number] => [letter + end, KiB ** (at + 1)]),
  ]),
]);

/** Units in microseconds. Other letters, such as M, would be ambiguous. */
const times: Units = new Map([
  ['us', 1],
  ['ms', 1000],
  ['s', 1e6],
  ['m', 60e6],
  ['h', 3600e6],
  ['d', 86_400e6],
]);

/** Returns NaN if the text is not a whole number. Helm charts write large numbers as 1.5e+09. */
function parseWhole(text: string): number {
  const isNumber = /^(-?\d+|\d{1,3}(_\d{3})+|\d(\.\d+)?e\+\d\d)$/.test(text.trim());
  const number = isNumber ? Number(text.replaceAll('_', '')) : Number.NaN;
  return Number.isInteger(number) ? number : Number.NaN;
}

/** Parses a number with a unit. Returns NaN if it is invalid. */
function parseUnits(text: string, units: Units): number {
  const [, number, unit] = /^(.*\d)\s*([a-z]*)$/i.exec(text.trim()) ?? [];
  return number === undefined ? Number.NaN : parseWhole(number) * (units.get(unit!) ?? Number.NaN);
}

/** Returns NaN if the text is not a size. */
export function parseBytes(text: string): number {
  return parseUnits(text.toLowerCase(), sizes);
}

function bytes(min: number, max: number): Schema {
  const message = `must be a size from ${min} to ${max} bytes, such as 100mb`;
  return withKnownUnit(numbers(parseBytes, min, max, message));
}

/**
 * Gives an unknown unit its own error. The usual error only states the allowed range, which would
 * be confusing for a size such as 100tb that may well be within that range.
 */
function withKnownUnit(schema: Schema): Schema {
  return z
    .string()
    .superRefine((text, context) => {
      const unit = /^\d+\s*([a-z]{1,3})$/i.exec(text.trim())?.[1];
      if (unit === undefined || sizes.has(unit.toLowerCase())) return;
      const message = `has an unknown unit '${unit}': write a size such as 100gb`;
      context.addIssue({ code: 'custom', message });
    })
    .pipe(schema);
}

function numbers(
  parse: (text: string) => number,
  min: number,
  max: number,
  message: string,
): Schema {
  return z
    .string()
    .transform(parse)
    .refine((value) => value >= min && value <= max, { message })
    .transform(String);
}

function whole(min: number, max: number): Schema {
  return numbers(parseWhole, min, max, `must be a whole number from ${min} to ${max}`);
}

/** Accepts a whole number in `unit`, or a time with its own unit. */
function time(unit: 'us' | 'ms' | 's', min: number, max: number): Schema {
  const parse = (text: string) => {
    const number = parseWhole(text);
    if (!Number.isNaN(number)) return number;
    const inUnits = parseUnits(text, times) / times.get(unit)!;
    return Number.isInteger(inUnits) ? inUnits : Number.NaN;
  };
  const message = `must be a whole number from ${min} to ${max} (${unit}), or a time such as 5m`;
  return numbers(parse, min, max, message);
}

const bytesOrAuto: Schema = withKnownUnit(
  z
    .string()
    .transform((text) => (text.trim().toLowerCase() === 'auto' ? 'auto' : String(parseBytes(text))))
    .refine((text) => text === 'auto' || (Number(text) >= 0 && Number(text) <= 2 ** 50), {
      message: `must be a size from 0 to ${2 ** 50} bytes, such as 100mb, or auto`,
    }),
);

const bytesOrPercentage: Schema = z
  .string()
  .transform((text) => {
    const percent = /^(\d{1,9})\s*%$/.exec(text.trim())?.[1];
    if (percent === undefined) return String(parseBytes(text));
    return Number(percent) === 0 ? '0' : `${Number(percent)}%`;
  })
  .refine((text) => /^\d{1,16}%?$/.test(text), {
    message: 'must be a size such as 100mb, or a percentage of maxmemory such as 25%',
  })
  .refine((text) => !text.endsWith('%') || Number.parseInt(text, 10) <= 100, {
    message: 'percentage argument must be less or equal to 100',
  });

/** Accepts origins as browsers send them: https://app.example:8443, without a path. */
const origins = z
  .string()
  .transform((text) =>
    text
      .trim()
      .split(/[\s,]+/)
      .join(' '),
  )
  .refine((text) => /^(\*|https?:\/\/[^\s/]+( https?:\/\/[^\s/]+)*|)$/.test(text), {
    message: 'must be origins such as https://app.example, separated by spaces, or *',
  });

function oneOf(...words: readonly string[]): Schema {
  return oneOfAliases(words, new Map());
}

/** Accepts one of the words, or an alias, which is replaced by its word. */
function oneOfAliases(words: readonly string[], aliases: ReadonlyMap<string, string>): Schema {
  return z
    .string()
    .transform((text) => text.trim().toLowerCase())
    .transform((text) => aliases.get(text) ?? text)
    .refine((text) => words.includes(text), { message: `must be one of ${words.join(', ')}` });
}

const yesOrNoAliases = new Map([
  ['true', 'yes'],
  ['on', 'yes'],
  ['false', 'no'],
  ['off', 'no'],
]);
const yesOrNo = oneOfAliases(['yes', 'no'], yesOrNoAliases);

/**
 * The Redis policies that we don't implement, and the most similar policy for the same keys. TLRU
 * is tgcache's own policy (docs/operate/eviction.md).
 */
const policyAliases: ReadonlyMap<string, string> = new Map([
  ['allkeys-lfu', 'allkeys-tlru'],
  ['allkeys-random', 'allkeys-tlru'],
  ['volatile-lfu', 'volatile-tlru'],
  ['volatile-random', 'volatile-tlru'],
]);

/**
 * A list of key prefixes or patterns, separated by spaces or commas. Any byte can be
 * percent-encoded, as in %20, and the normalized value is always ASCII.
 */
function nameList(what: 'prefixes' | 'patterns', countMax: number): Schema {
  const escapes = '%20 for a space and %25 for a percent sign';
  return z
    .string()
    .transform((text) => [...new Set(text.split(/[\s,]+/).filter((word) => word !== ''))])
    .refine((words) => words.every((word) => /^(%[0-9a-f]{2}|[^%])+$/i.test(word)), {
      message: `must be ${what} separated by spaces, with ${escapes}`,
    })
    .refine((words) => words.length <= countMax, { message: `must be at most ${countMax} ${what}` })
    .transform((words) =>
      words.map((word) => word.replace(/%..|[^!-~]+/g, percentEncoded)).join(' '),
    );
}

/** This is low because every pattern is tried against each key that a client blocks on. */
const queuePatternsMax = 32;

function percentEncoded(text: string): string {
  return text.startsWith('%') ? text.toUpperCase() : encodeURIComponent(text);
}

function memoryRemark(given: string): string | null {
  if (!(parseBytes(given) > agreedLimits.blockBytesMax)) return null;
  return (
    "exceeds a node's capacity: a node holds at most " +
    `${agreedLimits.blockBytesMax / 2 ** 30} GiB of keys, members and small values, and ` +
    'only values above 256 KiB can use the rest'
  );
}

function keysRemark(given: string): string | null {
  if (!(parseWhole(given) > agreedLimits.keysMax)) return null;
  return `exceeds a node's capacity of ${agreedLimits.keysMax} keys`;
}

function policyRemark(given: string): string | null {
  const name = given.trim().toLowerCase();
  const replacement = policyAliases.get(name);
  return replacement === undefined
    ? null
    : `${name} is replaced by ${replacement}, the closest available policy`;
}

/**
 * Warns about secrets that are probably wrong. An empty one is often caused by an unset variable or
 * a wrongly read file.
 */
function secretRemark(effect: string): (given: string) => string | null {
  return (given) => {
    if (given === '') return `is empty: ${effect}`;
    if (!/^\s|\s$|^["'“”„‘’].*["'“”‘’]$/s.test(given)) return null;
    return 'begins or ends with quotes or whitespace, which count as part of the value';
  };
}

/**
 * The schema for an unsupported setting, which only accepts '' and the given equivalents. That way,
 * a file written for Redis gets a clear error, and CONFIG GET still lists the setting.
 */
function notYet(...empty: readonly string[]): Schema {
  const message = 'is not supported yet and must stay empty';
  return z.string().refine((text) => text === '' || empty.includes(text), { message });
}

/**
 * Normalizes `notify-keyspace-events` like Redis (keyspaceEventsFlagsToString). "A" doesn't include
 * "n" (new key), "o" (overwritten) or "c" (type changed), so they are kept. "S", "T", "I" and "V"
 * select the channels for hash field events. "a" selects events for Redis's array data type, which
 * tgcache doesn't have.
 */
const eventClasses: Schema = z
  .string()
  .regex(/^[Ag$lshzxetdanocKEmSTIV]*$/, {
    message: "must contain only the letters 'Ag$lshzxeKEtmdnocaSTIV'",
  })
  .transform((text) => {
    const all = text.includes('A') || [...'g$lshzxetd'].every((letter) => text.includes(letter));
    const order = all ? 'AnocKEmSTIV' : 'g$lshzxetdanocKEmSTIV';
    return [...order].filter((letter) => letter === 'A' || text.includes(letter)).join('');
  });

/** Empty means none. The format is that of Redis, without trailing zeros. */
const percentiles: Schema = z
  .string()
  .transform((text) => text.split(/\s+/).filter((word) => word !== ''))
  .refine((words) => words.every((word) => Number(word) >= 0 && Number(word) <= 100), {
    message: 'must be numbers from 0 to 100',
  })
  .transform((words) => words.map((word) => String(Number(word))).join(' '));

const outputClasses = ['normal', 'slave', 'pubsub'] as const;

/**
 * Returns the error text of Redis (setConfigOutputBufferLimitOption), or null if the words are
 * valid.
 */
function outputError(words: readonly string[]): string | null {
  if (words.length % 4 !== 0) {
    return 'Wrong number of arguments in buffer limit configuration.';
  }
  const bad = words.findIndex((word, at) => !fitsOutputLimit(word, at));
  if (bad < 0) return null;
  if (bad % 4 === 0) return 'Invalid client class specified in buffer limit configuration.';
  const part = ['', 'hard', 'soft', 'soft_seconds'][bad % 4];
  return `Error in ${part} setting in buffer limit configuration.`;
}

/**
 * Groups of four words: class, hard limit, soft limit and soft seconds. `replica` is the newer name
 * of the class slave.
 */
const outputLimits: Schema = z
  .string()
  .transform((text) => text.trim().toLowerCase().split(/\s+/).map(outputWord))
  .superRefine((words, context) => {
    const message = outputError(words);
    if (message !== null) context.addIssue({ code: 'custom', message });
  })
  .transform((words) => words.join(' '));

function outputWord(word: string, at: number): string {
  if (at % 4 === 0) return word === 'replica' ? 'slave' : word;
  return String(at % 4 === 3 ? Number(word) : parseBytes(word));
}

function fitsOutputLimit(word: string, at: number): boolean {
  if (at % 4 === 0) return (outputClasses as readonly string[]).includes(word);
  return Number.isSafeInteger(Number(word)) && Number(word) >= 0;
}

/** Classes that are not given keep their limits. */
function mergeOutputLimits(previous: string, given: string): string {
  const words = `${previous} ${given}`.split(' ');
  const latest = (name: string) =>
    words.slice(words.lastIndexOf(name), words.lastIndexOf(name) + 4);
  return outputClasses.flatMap(latest).join(' ');
}

interface Row extends Omit<Setting, 'live' | 'clusterWide' | 'isSupported'> {
  /** Set if CONFIG SET can't change the setting. */
  readonly fixed?: true;
  readonly clusterWide?: true;
  readonly unsupported?: true;
}

const memoryRows: readonly Row[] = [
  {
    name: 'memory-limit',
    default: '0',
    schema: bytes(0, 2 ** 50).refine(
      (text) => text === '0' || Number(text) >= limits.memoryLimitBytesMin,
      { message: `must be 0 or at least ${limits.memoryLimitBytesMin / MiB}mb` },
    ),
    doc:
      "Memory limit for this node and its I/O processes; 0 uses the container's or " +
      "machine's memory.",
  },
  {
    name: 'memory-reserve',
    default: 'normal',
    schema: oneOf('normal', 'small'),
    doc:
      'How much of memory-limit is kept free; small leaves more space for data, but less for one ' +
      'script or value.',
  },
  {
    name: 'maxmemory',
    default: '0',
    schema: bytesOrAuto,
    remark: memoryRemark,
    clusterWide: true,
    doc:
      'Size of keys and values above which keys are evicted; auto uses what fits in memory, ' +
      'and 0 means no limit.',
  },
  {
    name: 'command-memory-limit',
    default: 'auto',
    schema: bytesOrAuto,
    clusterWide: true,
    doc:
      'Memory that one script or command may use while it runs; auto uses what fits, and 0 ' +
      'means no limit.',
  },
  {
    name: 'command-work-limit',
    default: '150000000',
    schema: whole(0, 2 ** 48),
    clusterWide: true,
    doc:
      'Maximum steps per script or command, where a step is about one member visited; 0 ' +
      'means no limit.',
  },
  {
    name: 'maxkeys',
    default: '0',
    schema: whole(0, int32Max),
    remark: keysRemark,
    clusterWide: true,
    doc: 'Maximum number of keys; 0 means no limit.',
  },
  {
    name: 'maxmemory-policy',
    default: 'reloadable-tlru',
    schema: oneOfAliases(
      [
        'reloadable-tlru',
        'allkeys-tlru',
        'volatile-tlru',
        'allkeys-lru',
        'volatile-lru',
        'volatile-ttl',
        'tlru-due',
        'noeviction',
      ],
      policyAliases,
    ),
    remark: policyRemark,
    clusterWide: true,
    doc: 'Which keys are evicted when a limit is reached.',
  },
  {
    name: 'evict-prefixes',
    default: '',
    schema: nameList('prefixes', agreedLimits.keepPrefixesMax),
    clusterWide: true,
    doc: 'Prefixes of keys that reloadable-tlru may evict, separated by spaces.',
  },
  {
    name: 'keep-prefixes',
    default: '',
    schema: nameList('prefixes', agreedLimits.keepPrefixesMax),
    clusterWide: true,
    doc: 'Prefixes of keys that are never evicted, separated by spaces.',
  },
  {
    name: 'evictable-queues',
    default: '',
    schema: nameList('patterns', queuePatternsMax),
    clusterWide: true,
    doc: "Patterns of keys that blocking doesn't protect from eviction, separated by spaces.",
  },
  {
    name: 'databases',
    default: '16',
    schema: whole(1, 16),
    clusterWide: true,
    fixed: true,
    doc: 'Number of databases for SELECT.',
  },
  {
    name: 'default-ttl',
    default: '0',
    schema: time('s', 0, secondsMax),
    clusterWide: true,
    doc: 'TTL in seconds for unprotected keys that are written without one; 0 means none.',
  },
  {
    name: 'max-ttl',
    default: '0',
    schema: time('s', 0, secondsMax),
    clusterWide: true,
    doc: 'Maximum TTL in seconds for unprotected keys; 0 means no limit.',
  },
];

const replicationRows: readonly Row[] = [
  {
    name: 'read-consistency',
    default: 'linearizable',
    schema: oneOf('linearizable', 'lease', 'lease-all', 'local'),
    doc: 'How reads are served: confirmed by a majority, under a lease, or from local data.',
  },
  {
    name: 'replica-reads',
    default: 'linearizable',
    schema: oneOf('linearizable', 'local'),
    doc: 'How a follower serves reads after READONLY: like any other read, or from local data.',
  },
  {
    name: 'follower-writes',
    default: 'auto',
    schema: oneOf('auto', 'redirect', 'forward'),
    doc:
      'How a follower handles writes: reply with MOVED (redirect), forward them, or decide ' +
      'per client (auto).',
  },
  {
    name: 'maint-notifications',
    default: 'no',
    schema: yesOrNo,
    doc: 'Whether to send clients that opt in to the leader with MOVING; set to no behind a proxy.',
  },
  {
    name: 'listen-when-ready',
    default: 'no',
    schema: yesOrNo,
    fixed: true,
    doc:
      'Whether to keep the client port closed until the node is ready to serve; set to yes ' +
      'behind a proxy.',
  },
  {
    name: 'shutdown-grace-ms',
    default: '0',
    schema: time('ms', 0, 10_000),
    doc: 'How long a stopping node keeps serving connections that are under ten seconds old.',
  },
  {
    name: 'sentinel-master-name',
    default: 'tgcache',
    schema: z.string().regex(/^[!-~]{1,128}$/, 'must be 1 to 128 ASCII characters, without spaces'),
    doc: 'Name that Sentinel clients use to look up the leader; use the same name on all nodes.',
  },
  {
    name: 'leader-zone',
    default: '',
    schema: z
      .string()
      .regex(/^[\w.:/-]{0,64}$/, 'must be a zone name, as given to nodes with --zone'),
    doc: 'Preferred zone for the leader, such as the zone with the most writers.',
  },
  {
    name: 'cluster-enabled',
    default: 'yes',
    schema: oneOf('yes', 'no'),
    clusterWide: true,
    doc:
      'If set to no, each node looks like a standalone Redis master and never replies with ' +
      'MOVED.',
  },
  {
    name: 'cluster-masters',
    default: 'leader',
    schema: oneOf('leader', 'all'),
    doc:
      'Which nodes clients see as masters: the leader, or all (requires follower-writes ' +
      'forward).',
  },
  {
    name: 'shard-name',
    default: '',
    schema: z
      .string()
      .regex(/^[\w.-]{0,64}$/, "must have at most 64 letters, digits, '_', '.' or '-'"),
    doc:
      "The shard that this node belongs to. If set, the node doesn't serve keys until its " +
      'cluster knows its slots.',
  },
  {
    name: 'durability',
    default: 'fsync',
    schema: oneOf('fsync', 'os'),
    fixed: true,
    doc:
      'Whether writes are synced to disk before the reply (fsync) or left to the operating ' +
      'system (os).',
  },
  {
    name: 'storage',
    default: 'leveldb',
    schema: oneOf('leveldb', 'files'),
    fixed: true,
    doc:
      'Storage layout for the log and snapshots. If unset, an existing data directory keeps ' +
      'its layout.',
  },
  {
    name: 'election-timeout-ms',
    default: '1000',
    schema: time('ms', 50, 60_000),
    fixed: true,
    doc:
      'Time without a heartbeat before an election starts; must be more than twice the ' +
      'heartbeat interval.',
  },
  {
    name: 'heartbeat-interval-ms',
    default: '100',
    schema: time('ms', 5, 10_000),
    fixed: true,
    doc: "Interval between the leader's heartbeats.",
  },
  {
    name: 'snapshot-threshold-bytes',
    default: String(64 * MiB),
    schema: bytes(64 * KiB, 1024 * GiB),
    doc: 'Log size that triggers a snapshot. The threshold is higher for large data sets.',
  },
  {
    name: 'max-staleness-ms',
    default: '5000',
    schema: time('ms', 10, 3_600_000),
    doc:
      'Maximum age of stale reads and client-side caches; keep it above ten heartbeats plus two ' +
      'round trips between nodes.',
  },
  {
    name: 'verify-interval',
    default: '21600',
    schema: time('s', 0, secondsMax),
    clusterWide: true,
    doc: 'Seconds between consistency checks across all nodes; 0 means only on request.',
  },
  {
    name: 'replace-after',
    default: '300',
    schema: time('s', 0, secondsMax),
    clusterWide: true,
    doc: 'Seconds after which a spare replaces an unreachable member; 0 means never.',
  },
  {
    name: 'auto-raise-level',
    default: 'yes',
    schema: yesOrNo,
    doc:
      'If set to no on all nodes, an upgrade can be rolled back until you run TGCACHE ' +
      'RAISE-LEVEL.',
  },
];

const clientRows: readonly Row[] = [
  {
    name: 'requirepass',
    default: '',
    schema: z.string().max(512, { message: 'must be at most 512 characters' }),
    secret: 'from-logs',
    remark: secretRemark('clients need no password'),
    doc: 'Password for the default user; empty means none.',
  },
  {
    name: 'protected-mode',
    default: 'yes',
    schema: yesOrNo,
    doc: 'Whether to accept only local clients while no password is set.',
  },
  {
    name: 'acllog-max-len',
    default: '128',
    schema: whole(0, 1_000_000),
    doc: 'Maximum number of entries in ACL LOG.',
  },
  {
    name: 'maxclients',
    default: '10000',
    schema: whole(1, 1_000_000),
    doc: 'Maximum number of client connections, including HTTP.',
  },
  {
    name: 'io-processes',
    default: '0',
    schema: whole(0, 16),
    fixed: true,
    doc:
      'Number of processes that handle Redis client connections; 0 means that the node ' +
      'handles them itself.',
  },
  {
    name: 'timeout',
    default: '0',
    schema: time('s', 0, int32Max),
    doc: 'Seconds after which idle clients are disconnected; 0 means never.',
  },
  {
    name: 'tcp-keepalive',
    default: '300',
    schema: time('s', 0, int32Max),
    doc:
      'Seconds between TCP keepalives; a client that does not answer for twice as long is ' +
      'disconnected; 0 means off.',
  },
  {
    name: 'proto-max-bulk-len',
    default: String(512 * MiB),
    schema: bytes(MiB, 512 * MiB),
    doc: 'Maximum size of one argument.',
  },
  {
    name: 'client-query-buffer-limit',
    default: String(GiB),
    schema: bytes(MiB, GiB),
    doc: 'Maximum size of one command.',
  },
  {
    name: 'client-output-buffer-limit',
    default: `normal 0 0 0 slave ${256 * MiB} ${64 * MiB} 60 pubsub ${32 * MiB} ${8 * MiB} 60`,
    schema: outputLimits,
    merge: mergeOutputLimits,
    doc: "Limits on a client's unread output, per class: hard limit, soft limit and seconds.",
  },
  {
    name: 'maxmemory-clients',
    default: '25%',
    schema: bytesOrPercentage,
    doc:
      "Total memory per node for clients' commands, replies and messages; 0 means no limit. " +
      'A percentage of maxmemory gives at least 32 MiB, or 1 GiB without maxmemory, if ' +
      'memory-limit allows.',
  },
  {
    name: 'tracking-table-max-keys',
    default: '1000000',
    schema: whole(0, int32Max),
    doc:
      'Maximum number of keys for client tracking; 0 means limited only by ' +
      'tracking-table-max-bytes.',
  },
  {
    name: 'tracking-table-max-bytes',
    default: '0',
    schema: bytes(0, Number.MAX_SAFE_INTEGER),
    doc: 'Maximum memory for client tracking; 0 means a quarter of the heap.',
  },
  {
    name: 'notify-keyspace-events',
    default: '',
    schema: eventClasses,
    doc: 'Keyspace notifications to publish, using the same letters as Redis; empty means none.',
  },
  {
    name: 'lost-pops',
    default: 'return',
    schema: oneOf('return', 'return-on-reset', 'drop'),
    doc:
      'Whether an element popped by BLPOP is put back if its reply was never sent, or also ' +
      'after a connection reset.',
  },
  {
    name: 'pubsub-counts',
    default: 'cluster',
    schema: oneOf('cluster', 'node'),
    doc:
      'Whether PUBSUB counts subscribers on all nodes, or only on this node as Redis ' +
      'Cluster does.',
  },
  {
    name: 'http-idle-timeout',
    default: '65',
    schema: time('s', 1, 86_400),
    fixed: true,
    doc: "Seconds after which idle HTTP connections are closed; must exceed a proxy's own timeout.",
  },
  {
    name: 'http-allow-origin',
    default: '',
    schema: origins,
    doc: 'Origins whose pages may use the HTTP API, with a password or token; * means all.',
  },
];

const isSecretOrEmpty = ({ length }: string) => length === 0 || (length >= 16 && length <= 512);

const serverRows: readonly Row[] = [
  {
    name: 'cluster-secret',
    default: '',
    schema: z.string().refine(isSecretOrEmpty, {
      message: 'must be empty or have 16 to 512 characters',
    }),
    secret: 'from-clients',
    remark: secretRemark('any node is accepted as a peer'),
    fixed: true,
    doc: 'Secret that peers authenticate with; use the same one on all nodes. Empty means none.',
  },
  {
    name: 'second-cluster-secret',
    default: '',
    schema: z.string().refine((text) => text === 'none' || isSecretOrEmpty(text), {
      message: 'must be empty, be none, or have 16 to 512 characters',
    }),
    secret: 'from-clients',
    remark: (given) => (given === '' ? null : secretRemark('')(given)),
    fixed: true,
    doc:
      'A second secret to accept while you rotate cluster-secret; none accepts peers ' +
      'without a secret.',
  },
  {
    name: 'backup-dir',
    default: '',
    schema: z.string(),
    fixed: true,
    doc: "Directory for this node's scheduled backups; empty turns them off.",
  },
  {
    name: 'restore-from',
    default: '',
    schema: z.string(),
    fixed: true,
    doc: 'Backup file or shard backup directory from which empty nodes form their cluster.',
  },
  {
    name: 'undo-window',
    default: '3600',
    schema: time('s', 0, secondsMax),
    doc: "Seconds to keep the data from before a flush on disk; 0 doesn't keep a copy.",
  },
  {
    name: 'backup-interval',
    default: '86400',
    schema: time('s', 1, secondsMax),
    doc: 'Seconds between scheduled backups to backup-dir.',
  },
  {
    name: 'backup-keep',
    default: '7',
    schema: whole(1, 1_000_000),
    doc: 'Number of backups that this node keeps in backup-dir.',
  },
  {
    name: 'slowlog-log-slower-than',
    default: '10000',
    schema: time('us', -1, secondsMax),
    doc: 'Threshold in microseconds for logging a command as slow; -1 means never.',
  },
  {
    name: 'slowlog-max-len',
    default: '128',
    schema: whole(0, 1_000_000),
    doc: 'Maximum number of entries in the slow log.',
  },
  {
    name: 'queue-stuck-ms',
    default: '30000',
    schema: time('ms', 100, 86_400_000),
    doc:
      'How long a queue can go without a worker before the console and metrics report it as ' +
      'stuck.',
  },
  {
    name: 'latency-monitor-threshold',
    default: '0',
    schema: time('ms', 0, secondsMax),
    doc: 'Threshold in milliseconds for LATENCY to record a command; 0 means off.',
  },
  {
    name: 'latency-tracking',
    default: 'yes',
    schema: yesOrNo,
    doc: 'Whether latency percentiles are recorded for each command.',
  },
  {
    name: 'latency-tracking-info-percentiles',
    default: '50 99 99.9',
    schema: percentiles,
    doc: 'Percentiles that INFO latencystats returns.',
  },
  {
    name: 'loglevel',
    default: 'notice',
    schema: oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'),
    doc: 'Minimum level of log messages.',
  },
  {
    name: 'aclfile',
    default: '',
    schema: notYet(),
    fixed: true,
    unsupported: true,
    doc: 'File with ACL users; not supported, because users are stored in the log.',
  },
];

const tlsVersions = ['TLSv1.2', 'TLSv1.3'];

/** Versions in the format of Redis, separated by spaces. They are sorted, and empty means all. */
const tlsProtocols: Schema = z
  .string()
  .transform((text) => text.split(/\s+/).filter((word) => word !== ''))
  .refine((words) => words.every((word) => tlsVersions.includes(word)), {
    message: `must be ${tlsVersions.join(' or ')}, or both separated by a space`,
  })
  .transform((words) =>
    tlsVersions.filter((each) => words.length === 0 || words.includes(each)).join(' '),
  );

const clientCertificates = oneOfAliases(
  ['yes', 'no', 'optional'],
  new Map([
    ['true', 'yes'],
    ['false', 'no'],
  ]),
);

const tlsRows: readonly Row[] = [
  {
    name: 'tls-port',
    default: '0',
    schema: whole(0, 65_535),
    fixed: true,
    doc: 'TLS port for Redis clients; 0 means none. Use the client-listen port to accept only TLS.',
  },
  {
    name: 'tls-cert-file',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: "This node's certificate chain, in PEM format.",
  },
  {
    name: 'tls-key-file',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: 'Private key for tls-cert-file, in PEM format.',
  },
  {
    name: 'tls-key-file-pass',
    default: '',
    schema: z.string(),
    secret: 'from-logs',
    doc: 'Password for tls-key-file; empty means none.',
  },
  {
    name: 'tls-client-cert-file',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: 'Certificate for connections to other nodes; empty means tls-cert-file.',
  },
  {
    name: 'tls-client-key-file',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: 'Private key for tls-client-cert-file.',
  },
  {
    name: 'tls-client-key-file-pass',
    default: '',
    schema: z.string(),
    secret: 'from-logs',
    doc: 'Password for tls-client-key-file; empty means none.',
  },
  {
    name: 'tls-ca-cert-file',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: 'CA certificates that this node trusts.',
  },
  {
    name: 'tls-ca-cert-dir',
    default: '',
    schema: z.string(),
    isFile: true,
    doc: 'Directory with additional CA certificates.',
  },
  {
    name: 'tls-auth-clients',
    default: 'yes',
    schema: clientCertificates,
    doc:
      'Whether Redis clients need a certificate for TLS; optional verifies one if it is ' +
      'presented.',
  },
  {
    name: 'tls-auth-clients-user',
    default: 'off',
    schema: oneOfAliases(
      ['off', 'CN', 'URI'],
      new Map([
        ['cn', 'CN'],
        ['uri', 'URI'],
      ]),
    ),
    doc:
      'Client certificate field that identifies the ACL user: CN, or URI for the URI in the ' +
      'SAN.',
  },
  {
    name: 'tls-replication',
    default: 'no',
    schema: oneOf('no', 'optional', 'yes'),
    fixed: true,
    doc: 'Whether to use TLS between nodes; yes requires it, and optional uses it if the peer can.',
  },
  {
    name: 'tls-peer-names',
    default: '',
    schema: z.string(),
    fixed: true,
    doc:
      "Names to expect in a node's certificate, where {id} is its id; empty means " +
      'tgcache://node/{id}.',
  },
  {
    name: 'tls-protocols',
    default: tlsVersions.join(' '),
    schema: tlsProtocols,
    doc: 'TLS versions to accept.',
  },
  {
    name: 'tls-ciphers',
    default: '',
    schema: z.string(),
    doc: 'TLS 1.2 ciphers in OpenSSL format; empty uses the Node.js defaults.',
  },
  {
    name: 'tls-ciphersuites',
    default: '',
    schema: z.string(),
    doc: 'TLS 1.3 cipher suites in OpenSSL format; empty uses the Node.js defaults.',
  },
  {
    name: 'tls-cluster',
    default: 'no',
    schema: notYet('no'),
    fixed: true,
    unsupported: true,
    doc: 'Not used: tls-replication encrypts all connections between nodes.',
  },
  {
    name: 'http-tls',
    default: 'auto',
    schema: oneOfAliases(['auto', 'yes', 'no'], yesOrNoAliases),
    fixed: true,
    doc:
      'Whether the HTTP port uses TLS; auto is plain text, but only for probes and metrics if ' +
      'the client port requires TLS.',
  },
  {
    name: 'http-tls-auth-clients',
    default: 'auto',
    schema: oneOfAliases(['auto', 'yes', 'no', 'optional'], yesOrNoAliases),
    doc:
      'Whether HTTP clients need a certificate; with auto they do if all Redis clients do, ' +
      'except for probes and metrics.',
  },
];

function toSetting({ fixed, clusterWide, unsupported, ...row }: Row): Setting {
  return Object.freeze({
    ...row,
    live: fixed !== true,
    clusterWide: clusterWide === true,
    isSupported: unsupported !== true,
  });
}

/** The settings by topic, as the manual lists them. */
export const settingGroups = Object.entries({
  'Memory and keys': memoryRows,
  Replication: replicationRows,
  Clients: clientRows,
  'Peers, backups and logs': serverRows,
  TLS: tlsRows,
}).map(([title, rows]) => ({ title, settings: rows.map(toSetting) }));

export const settingsTable: readonly Setting[] = Object.freeze(
  settingGroups.flatMap(({ settings }) => settings),
);

/** A condition on several settings. */
export interface Relation {
  readonly names: readonly string[];
  /** Returns whether the condition is met. If it isn't, `text` is the error message. */
  readonly holds: (get: (name: string) => string) => boolean;
  readonly text: string;
}

type Get = (name: string) => string;

/** Returns whether any port of the node uses TLS. */
export function usesTls(get: Get): boolean {
  return get('tls-port') !== '0' || get('http-tls') === 'yes' || get('tls-replication') !== 'no';
}

/** Returns whether any port of the node checks the certificates of its clients. */
function checksCertificates(get: Get): boolean {
  const byClients = get('tls-port') !== '0' && get('tls-auth-clients') !== 'no';
  const byHttp =
    get('http-tls') === 'yes' && ['yes', 'optional'].includes(get('http-tls-auth-clients'));
  return byClients || byHttp || get('tls-replication') !== 'no';
}

export const relations: readonly Relation[] = [
  {
    names: ['election-timeout-ms', 'heartbeat-interval-ms'],
    holds: (get) => Number(get('election-timeout-ms')) > 2 * Number(get('heartbeat-interval-ms')),
    text: 'election-timeout-ms must be more than twice heartbeat-interval-ms',
  },
  {
    // Otherwise the cluster map would name a node that answers with MOVED.
    names: ['cluster-masters', 'follower-writes'],
    holds: (get) => get('cluster-masters') === 'leader' || get('follower-writes') === 'forward',
    text: 'cluster-masters all needs follower-writes forward',
  },
  {
    names: ['tls-cert-file', 'tls-key-file'],
    holds: (get) => (get('tls-cert-file') === '') === (get('tls-key-file') === ''),
    text: 'tls-cert-file and tls-key-file must be set together',
  },
  {
    names: ['tls-client-cert-file', 'tls-client-key-file'],
    holds: (get) => (get('tls-client-cert-file') === '') === (get('tls-client-key-file') === ''),
    text: 'tls-client-cert-file and tls-client-key-file must be set together',
  },
  {
    names: ['tls-port', 'http-tls', 'tls-replication'],
    holds: (get) => !usesTls(get) || get('tls-cert-file') !== '',
    text: 'tls-port, http-tls and tls-replication need tls-cert-file and tls-key-file',
  },
  {
    // Without a CA, every certificate that any public authority has issued would be accepted.
    names: ['tls-auth-clients', 'http-tls-auth-clients', 'tls-replication', 'tls-port', 'http-tls'],
    holds: (get) =>
      !checksCertificates(get) || get('tls-ca-cert-file') !== '' || get('tls-ca-cert-dir') !== '',
    text:
      'tls-auth-clients, http-tls-auth-clients and tls-replication need tls-ca-cert-file or ' +
      'tls-ca-cert-dir, unless they are set to no',
  },
];
