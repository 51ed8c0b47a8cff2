/**
 * TGCACHE NEAR, with which a client periodically reports statistics of its near cache, on the
 * connection on which it reads the changes. They are shown at /v1/near-caches and in the console.
 */

import type { Args } from '../../resp/args.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import type { FeedReaders, NearCacheStatsReport } from './feed-readers.js';
import { changeLimits } from './limits.js';

export interface NearCommandParts {
  readonly feedReaders: FeedReaders;
}

type Numbers = 'keys' | 'bytes' | 'reads' | 'hits' | 'lag';
type Mutable = { -readonly [Name in keyof NearCacheStatsReport]: NearCacheStatsReport[Name] };

const numbers: readonly Numbers[] = ['keys', 'bytes', 'reads', 'hits', 'lag'];
const texts = ['prefix', 'version'] as const;

export function nearCommand({ feedReaders }: NearCommandParts): LocalSpec {
  return local(
    'near',
    -4,
    {
      group: 'stream',
      acl: ['read', 'stream', 'fast'],
      ruledAs: 'xread',
      anytime: true,
      allowsProvisional: () => true,
      // Redis lacks this command, so the version is only nominal.
      since: '7.2.4',
      summary: 'Reports statistics of the near cache or replica that uses this connection.',
      syntax:
        '[KIND <CACHE | REPLICA>] [PREFIX prefix] [KEYS keys] [BYTES bytes] [READS reads] ' +
        '[HITS hits] [LAG milliseconds] [VERSION version]',
    },
    (client, args, reply) => {
      const report = reportIn(args);
      if (typeof report === 'string') return reply.error(report);
      feedReaders.of(client).reported(report);
      reply.ok();
    },
  );
}

/**
 * Parses the report, or returns an error text. Unknown fields are ignored, because later releases
 * may send more.
 */
function reportIn(args: Args): NearCacheStatsReport | string {
  if (args.count % 2 !== 0) return 'ERR each field needs a value';
  const none = { kind: null, prefix: null, version: null };
  const found: Mutable = { ...none, keys: null, bytes: null, reads: null, hits: null, lag: null };
  for (let at = 2; at < args.count; at += 2) {
    const number = numbers.find((name) => args.is(at, name.toUpperCase()));
    const text = texts.find((name) => args.is(at, name.toUpperCase()));
    if (number !== undefined) {
      const value = /^\d{1,15}(\.\d{1,9})?$/.exec(shortText(args, at + 1) ?? '');
      if (value === null) return `ERR '${number}' must be a number of at least 0`;
      found[number] = Number(value[0]);
    } else if (text !== undefined) {
      found[text] = shortText(args, at + 1);
      if (found[text] === null) return `ERR '${text}' is too long`;
    } else if (args.is(at, 'KIND')) {
      if (args.is(at + 1, 'CACHE')) found.kind = 'cache';
      else if (args.is(at + 1, 'REPLICA')) found.kind = 'replica';
      else return "ERR 'kind' must be CACHE or REPLICA";
    }
  }
  return found;
}

/** Returns null if the text is too long. */
function shortText(args: Args, at: number): string | null {
  return args.end(at) - args.start(at) > changeLimits.nearTextBytesMax ? null : args.text(at);
}
