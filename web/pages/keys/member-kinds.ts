/**
 * The types for which the console has a table of members: what they are called, and which commands
 * read and change them. Values of any other type are shown by other-value.tsx.
 */

export type CollectionType = 'hash' | 'set' | 'zset' | 'list';
/** The types whose members are listed. Those of streams cannot be changed here. */
export type ListedType = CollectionType | 'stream';

export interface MemberKind {
  readonly title: string;
  readonly one: string;
  readonly many?: string;
  /** Label of the name of a member. Null for lists, whose elements have only an index. */
  readonly name: string | null;
  /** Label of the value. Null for sets, whose members have none. */
  readonly value: string | null;
  /** The command that returns the number of members. */
  readonly count: string;
  /** The command that reads a page. */
  readonly page: string;
  /** The command that finds members by a pattern. */
  readonly search: string;
  /** The commands that a change of a member sends, separated by spaces. */
  readonly changes: string;
}

export const memberKinds: Readonly<Record<ListedType, MemberKind>> = {
  hash: {
    title: 'Hash',
    one: 'field',
    name: 'Field',
    value: 'Value',
    count: 'hlen',
    page: 'hscan',
    search: 'hscan',
    changes: 'hget hset hdel hpttl hpexpire hpersist',
  },
  set: {
    title: 'Set',
    one: 'member',
    name: 'Member',
    value: null,
    count: 'scard',
    page: 'sscan',
    search: 'sscan',
    changes: 'sismember sadd srem',
  },
  zset: {
    title: 'Sorted set',
    one: 'member',
    name: 'Member',
    value: 'Score',
    count: 'zcard',
    page: 'zrange',
    search: 'zscan',
    changes: 'zscore zadd zrem',
  },
  list: {
    title: 'List',
    one: 'element',
    name: null,
    value: 'Element',
    count: 'llen',
    page: 'lrange',
    search: 'lrange',
    changes: 'lindex lset lrem lpush rpush linsert',
  },
  stream: {
    title: 'Stream',
    one: 'entry',
    many: 'entries',
    name: 'ID',
    value: 'Fields',
    count: 'xlen',
    page: 'xrevrange',
    search: 'xrevrange',
    changes: '',
  },
};

/** Returns whether the members of this type can be listed and changed. */
export function isEditable(type: string): type is CollectionType {
  return Object.hasOwn(memberKinds, type) && memberKinds[type as ListedType].changes !== '';
}

/** Commands that each script for changes sends, and the one that runs it. */
const always = 'eval exists pttl pexpire';

/** Returns the commands that are needed to change members. */
export const commandsToChange = (type: CollectionType) =>
  `${always} ${memberKinds[type].changes}`.split(' ');
