/**
 * Lists the Redis 8 data types that tgcache doesn't support, with their commands. Those commands
 * get an explanatory error, and ACL rules may still mention them.
 */

import { Level } from '../../levels.js';
import type { AclCategory } from './command-spec.js';

export interface LackingType {
  /** What the type is called in errors. */
  readonly name: string;
  /** Its ACL category, if it has one. */
  readonly category?: AclCategory;
  /**
   * The prefix of its commands. If that ends in a dot, every name with the prefix belongs to it.
   */
  readonly prefix: string;
  /** Its commands' names without the prefix, separated by spaces. */
  readonly reads: string;
  readonly writes: string;
  /** The level at which some of its commands became available to clients, though not to scripts. */
  readonly partlyFrom?: number;
}

export const lackingTypes: readonly LackingType[] = [
  {
    name: 'search',
    category: 'search',
    prefix: 'ft.',
    partlyFrom: Level.searchIndexes,
    reads:
      '_list aggregate cursor dictdump explain explaincli hybrid info profile search spellcheck ' +
      'sugget suglen syndump tagvals',
    writes:
      'aliasadd aliasdel aliasupdate alter config create dictadd dictdel dropindex sugadd sugdel ' +
      'synupdate',
  },
  {
    name: 'vector sets',
    prefix: 'v',
    reads: 'card dim emb getattr info ismember links randmember range sim',
    writes: 'add rem setattr',
  },
  {
    name: 'arrays',
    category: 'array',
    prefix: 'ar',
    reads: 'count get getrange grep info lastitems len mget next op scan',
    writes: 'del delrange insert mset ring seek set',
  },
  {
    name: 'time series',
    category: 'timeseries',
    prefix: 'ts.',
    reads: 'get info mget mrange mrevrange queryindex range revrange',
    writes: 'add alter create createrule decrby del deleterule incrby madd',
  },
  {
    name: 'cuckoo filters',
    category: 'cuckoo',
    prefix: 'cf.',
    reads: 'compact count debug exists info mexists scandump',
    writes: 'add addnx del insert insertnx loadchunk reserve',
  },
  {
    name: 'count-min sketches',
    category: 'cms',
    prefix: 'cms.',
    reads: 'info query',
    writes: 'incrby initbydim initbyprob merge',
  },
  {
    name: 'top-k lists',
    category: 'topk',
    prefix: 'topk.',
    reads: 'count info list query',
    writes: 'add incrby reserve',
  },
  {
    name: 't-digests',
    category: 'tdigest',
    prefix: 'tdigest.',
    reads: 'byrank byrevrank cdf info max min quantile rank revrank trimmed_mean',
    writes: 'add create merge reset',
  },
];

/**
 * Explains why a command is unsupported, or returns null if it isn't from one of these types.
 * `scriptLevel` is only passed for a call from a script.
 */
export function whyLacking(command: string, scriptLevel?: number): string | null {
  const name = command.toLowerCase();
  const type = lackingTypes.find(
    ({ prefix, reads, writes }) =>
      name.startsWith(prefix) &&
      (prefix.endsWith('.') || `${reads} ${writes}`.split(' ').includes(name.slice(prefix.length))),
  );
  if (type === undefined) return null;
  const whole = `tgcache does not support ${type.name}`;
  if (type.partlyFrom === undefined) return whole;
  if (scriptLevel === undefined) return `tgcache does not support this command of ${type.name}`;
  return scriptLevel < type.partlyFrom ? whole : `${whole} in scripts`;
}
