/**
 * Redis settings that tgcache accepts but that have no effect, because scripts and clients set
 * them. tgcache already meets their purpose: every acknowledged write is in the log, eviction
 * doesn't sample, Lua scripts end before other clients would get BUSY, and all values are stored
 * compactly. CONFIG SET stores these settings and CONFIG GET returns them. A value that promises
 * more than this node can provide is refused with an explanation.
 */

import type { SettingsAccess } from './settings-access.js';
import { parseBytes } from './settings-table.js';

/** A Redis setting whose purpose tgcache already meets. */
interface MetSetting {
  readonly default: string;
  /** Returns why this node cannot fulfil the value, or null. */
  refusal(value: string, settings: SettingsAccess): string | null;
  /** Formats the value for CONFIG GET. If absent, the value is returned as it was set. */
  print?(value: string): string;
}

const int32Max = 2 ** 31 - 1;
const wholeMax = 10 ** 15 - 1;

function oneOf(...values: string[]): MetSetting['refusal'] {
  const named = values.map((value) => `'${value}'`).join(', ');
  return (value) => (values.includes(value) ? null : `argument must be one of ${named}`);
}

const yesOrNo: MetSetting['refusal'] = (value) =>
  value === 'yes' || value === 'no' ? null : "argument must be 'yes' or 'no'";

/** A whole number in this range. */
function whole(preset: number, min: number, max = int32Max): MetSetting {
  const refusal = (value: string) => {
    const number = /^-?\d{1,15}$/.test(value) ? Number(value) : Number.NaN;
    const isInRange = number >= min && number <= max;
    return isInRange ? null : `argument must be between ${min} and ${max} inclusive`;
  };
  return { default: String(preset), refusal };
}

/** A number of bytes, which may have a unit. */
function size(preset: number, min: number): MetSetting {
  return {
    default: String(preset),
    refusal: (value) => (parseBytes(value) >= min ? null : 'argument must be a memory value'),
    print: (value) => String(parseBytes(value)),
  };
}

const syncs = oneOf('always', 'everysec', 'no');

/** With `durability os` only the operating system decides when it writes to disk. */
function syncRefusal(value: string, settings: SettingsAccess): string | null {
  const isLate = settings.redisValue('durability') === 'os' && value !== 'no';
  return syncs(value, settings) ?? (isLate ? "this node runs with durability 'os'" : null);
}

/** The value consists of pairs of seconds and changes, or is empty. */
function saveRefusal(value: string): string | null {
  return /^(\d{1,9} \d{1,9}( \d{1,9} \d{1,9})*)?$/.test(value) ? null : 'Invalid save parameters';
}

const yes: MetSetting = { default: 'yes', refusal: yesOrNo };
const no: MetSetting = { default: 'no', refusal: yesOrNo };

const metSettings = new Map<string, MetSetting>([
  ['aof-use-rdb-preamble', yes],
  ['appendfsync', { default: 'always', refusal: syncRefusal }],
  ['appendonly', yes],
  ['busy-reply-threshold', whole(5000, 0, wholeMax)],
  // OBJECT ENCODING goes by Redis's defaults for these limits, whatever they are set to.
  ['hash-max-listpack-entries', whole(512, 0, wholeMax)],
  ['hash-max-listpack-value', size(64, 0)],
  // The length up to which each node stores HyperLogLogs in the sparse encoding.
  ['hll-sparse-max-bytes', { default: '3000', refusal: oneOf('3000') }],
  ['lazyfree-lazy-eviction', no],
  ['lazyfree-lazy-expire', no],
  ['lazyfree-lazy-server-del', no],
  ['lazyfree-lazy-user-del', no],
  ['lazyfree-lazy-user-flush', no],
  ['list-compress-depth', whole(0, 0)],
  ['list-max-listpack-size', whole(-2, -int32Max)],
  ['maxmemory-samples', whole(5, 1)],
  ['repl-backlog-size', size(2 ** 20, 1)],
  ['save', { default: '', refusal: saveRefusal }],
  ['no-appendfsync-on-rewrite', no],
  ['rdbchecksum', yes],
  ['set-max-intset-entries', whole(512, 0, wholeMax)],
  ['set-max-listpack-entries', whole(128, 0, wholeMax)],
  ['set-max-listpack-value', size(64, 0)],
  ['stop-writes-on-bgsave-error', yes],
  ['stream-node-max-bytes', size(4096, 0)],
  ['stream-node-max-entries', whole(100, 0, wholeMax)],
  // Key exchange uses elliptic curves, which need no file, and the server's cipher order wins.
  ['tls-dh-params-file', { default: '', refusal: () => null }],
  ['tls-prefer-server-ciphers', yes],
  ['tls-session-cache-size', whole(20_480, 0)],
  ['tls-session-cache-timeout', whole(300, 0)],
  ['tls-session-caching', yes],
  ['zset-max-listpack-entries', whole(128, 0, wholeMax)],
  ['zset-max-listpack-value', size(64, 0)],
]);

/** Older Redis names of these settings, which CONFIG GET lists too. */
const olderNames: ReadonlyMap<string, string> = new Map([
  ['hash-max-ziplist-entries', 'hash-max-listpack-entries'],
  ['hash-max-ziplist-value', 'hash-max-listpack-value'],
  ['list-max-ziplist-size', 'list-max-listpack-size'],
  ['lua-time-limit', 'busy-reply-threshold'],
  ['zset-max-ziplist-entries', 'zset-max-listpack-entries'],
  ['zset-max-ziplist-value', 'zset-max-listpack-value'],
]);

export const namesWithoutEffect: readonly string[] = [...metSettings.keys(), ...olderNames.keys()];

const currentName = (name: string) => olderNames.get(name) ?? name;

/** Adds these Redis settings to tgcache's `own` settings. */
export class RedisSettings implements SettingsAccess {
  private readonly values = new Map([...metSettings].map(([name, met]) => [name, met.default]));

  constructor(private readonly own: SettingsAccess) {
    if (syncRefusal('always', own) !== null) this.values.set('appendfsync', 'no');
  }

  redisValue(name: string): string | null {
    return this.values.get(currentName(name)) ?? this.own.redisValue(name);
  }

  list(): readonly string[] {
    return [...this.own.list(), ...namesWithoutEffect];
  }

  set(name: string, value: string): string | null {
    const met = metSettings.get(currentName(name));
    if (met === undefined) return this.own.set(name, value);
    const refusal = met.refusal(value, this.own);
    if (refusal === null) this.values.set(currentName(name), met.print?.(value) ?? value);
    return refusal;
  }

  get configured(): ReadonlyMap<string, string> {
    return this.own.configured;
  }

  defaultValue(name: string): string {
    return metSettings.get(currentName(name))?.default ?? this.own.defaultValue(name);
  }

  requested(name: string): string | null {
    return this.own.requested(name);
  }

  conflict(): string | null {
    return this.own.conflict();
  }

  isFile(name: string): boolean {
    return this.own.isFile(name);
  }

  remark(name: string, value: string): void {
    if (!metSettings.has(currentName(name))) this.own.remark(name, value);
  }

  isMutable(name: string): boolean {
    return metSettings.has(currentName(name)) || this.own.isMutable(name);
  }

  isClusterWide(name: string): boolean {
    return this.own.isClusterWide(name);
  }
}
