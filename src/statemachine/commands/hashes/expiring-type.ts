/** Describes how the expiry commands of hashes and sets differ, so that both can share the code. */

import { Level } from '../../../levels.js';
import type { CollectionClass } from '../../keyspace/trees/collection.js';
import { HashItems } from '../../keyspace/trees/hash-items.js';
import type { CommandFlag } from '../../specs/command-spec.js';
import type { TreeKind } from '../../values/tree-access.js';
import { Encoding, growing, shrinking } from './hash-values.js';

export interface ExpiringType<Items extends HashItems = HashItems> {
  readonly group: 'hash' | 'set';
  /** What the commands' syntax and errors call the things that expire. */
  readonly noun: 'field' | 'member';
  /** The argument that starts their list. */
  readonly keyword: 'FIELDS' | 'MEMBERS';
  readonly level: number;
  readonly since: string;
  /** The first of nine consecutive opcodes. */
  readonly firstOpcode: number;
  /** The flags of the commands that set a deadline. */
  readonly flags: readonly CommandFlag[];
  readonly items: CollectionClass<Items>;
  /** The letter of their event class also starts the names of the commands and events. */
  readonly growing: TreeKind;
  readonly shrinking: TreeKind;
  /** The event for a deadline in the past. */
  readonly removal: 'hdel' | 'srem';
  /** Switches to an encoding in which Redis could store deadlines. */
  allowDeadlines(items: Items): void;
}

export const hashFields: ExpiringType = {
  group: 'hash',
  noun: 'field',
  keyword: 'FIELDS',
  level: Level.hashes,
  since: '7.4.0',
  firstOpcode: 350,
  flags: ['denyoom', 'fast'],
  items: HashItems,
  growing,
  shrinking,
  removal: 'hdel',
  allowDeadlines(hash) {
    if (hash.encoding === Encoding.listpack) hash.encoding = Encoding.listpackex;
  },
};
