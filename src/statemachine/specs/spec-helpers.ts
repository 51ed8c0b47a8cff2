/** Builders for command specs that fill in the defaults, and common argument helpers. */
import { firstLevel } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { parseInt64 } from '../bytes/numbers.js';
import type {
  AclCategory,
  CommandFlag,
  CommandGroup,
  KeySpec,
  KeyspaceSpec,
  KeyUse,
  ReadSpec,
  ResultBytes,
  SpecBase,
  WriteSpec,
} from './command-spec.js';

export const notAnInteger = 'ERR value is not an integer or out of range';
export const syntaxError = 'ERR syntax error';

export const oneKey: KeySpec = { first: 1, last: 1, step: 1 };
export const allKeys: KeySpec = { first: 1, last: -1, step: 1 };
export const twoKeys: KeySpec = { first: 1, last: 2, step: 1 };
export const pairKeys: KeySpec = { first: 1, last: -1, step: 2 };
export const noKeys: KeySpec = { first: 0, last: 0, step: 0 };

/** Returns a copy of `keys` that says how the command uses each key, such as 'RW update'. */
export function withKeyUses(keys: KeySpec, ...uses: readonly KeyUse[]): KeySpec {
  return { ...keys, uses };
}

/** The part of a spec that a command's author writes. base() supplies the defaults. */
interface Described {
  readonly keys?: KeySpec;
  /** Categories in addition to those that follow from kind, group and speed. */
  readonly acl?: readonly AclCategory[];
  readonly flags?: readonly CommandFlag[];
  readonly group?: CommandGroup;
  readonly since?: string;
  readonly level?: number;
  readonly levelOf?: SpecBase['levelOf'];
  readonly summary: string;
  readonly complexity?: string;
  readonly syntax?: string;
}

const categoryOf: Partial<Record<CommandGroup, AclCategory>> = {
  string: 'string',
  bitmap: 'bitmap',
  list: 'list',
  set: 'set',
  'sorted-set': 'sortedset',
  hash: 'hash',
  stream: 'stream',
  hyperloglog: 'hyperloglog',
  geo: 'geo',
  json: 'json',
  bf: 'bloom',
};

/** Adds the fields that only writes have. The README explains each under "Fields of a spec". */
interface DescribedWrite extends Described {
  readonly resultBytes?: ResultBytes;
  readonly treeBytes?: ResultBytes;
  readonly unpackedGrowth?: ResultBytes;
  readonly movesValue?: true;
  readonly movesElements?: true;
  readonly storing?: WriteSpec['storing'];
  readonly copiesTo?: WriteSpec['copiesTo'];
  readonly isQuick?: WriteSpec['isQuick'];
}

function base(kind: 'read' | 'write', name: string, arity: number, described: Described): SpecBase {
  const group = described.group ?? 'string';
  const flags = described.flags ?? ['fast'];
  const speed: AclCategory = flags.includes('fast') ? 'fast' : 'slow';
  return {
    name,
    arity,
    flags: [kind === 'read' ? 'readonly' : 'write', ...flags],
    acl: [kind, categoryOf[group] ?? 'keyspace', speed, ...(described.acl ?? [])],
    keys: described.keys ?? oneKey,
    group,
    since: described.since ?? '1.0.0',
    level: described.level ?? firstLevel,
    ...(described.levelOf === undefined ? {} : { levelOf: described.levelOf }),
    summary: described.summary,
    complexity: described.complexity ?? 'O(1)',
    syntax: described.syntax ?? 'key',
  };
}

/** An object that has every property of `Shape`, each set to undefined. */
type Blank<Shape> = Record<keyof Shape, undefined>;

const blankSpec: Blank<ReadSpec & Omit<WriteSpec, 'kind'>> = {
  kind: undefined,
  opcode: undefined,
  name: undefined,
  arity: undefined,
  flags: undefined,
  keys: undefined,
  group: undefined,
  check: undefined,
  apply: undefined,
  read: undefined,
  resultBytes: undefined,
  treeBytes: undefined,
  unpackedGrowth: undefined,
  movesValue: undefined,
  storing: undefined,
  copiesTo: undefined,
  commandAt: undefined,
  isQuick: undefined,
  needsMemory: undefined,
  movesElements: undefined,
  level: undefined,
  levelOf: undefined,
  readFor: undefined,
  waiting: undefined,
  container: undefined,
  unnamed: undefined,
  isSecret: undefined,
  acl: undefined,
  since: undefined,
  summary: undefined,
  complexity: undefined,
  syntax: undefined,
};

const blankKeys: Blank<KeySpec> = {
  first: undefined,
  last: undefined,
  step: undefined,
  countAt: undefined,
  storedAt: undefined,
  behind: undefined,
  storesFirst: undefined,
  allOrNone: undefined,
  patternAt: undefined,
  guardsAt: undefined,
  prefixAt: undefined,
  isFree: undefined,
  skipped: undefined,
  storedAfter: undefined,
  uses: undefined,
  useOf: undefined,
  shownUseOf: undefined,
};

/**
 * Gives a spec all properties, in a fixed order. Every write reads dozens of them, and V8 does that
 * several times as fast if all specs have the same shape.
 */
export function withFullShape<Spec extends KeyspaceSpec>(spec: Spec): Spec {
  const keys = Object.assign({ ...blankKeys }, spec.keys);
  return Object.assign({ ...blankSpec }, spec, { keys });
}

export function readSpec(
  opcode: number,
  name: string,
  arity: number,
  described: Described,
  read: ReadSpec['read'],
): ReadSpec {
  return withFullShape({ kind: 'read', opcode, ...base('read', name, arity, described), read });
}

export function writeSpec(
  opcode: number,
  name: string,
  arity: number,
  described: DescribedWrite,
  check: WriteSpec['check'],
  apply: WriteSpec['apply'],
): WriteSpec {
  const spec = { kind: 'write', opcode, ...base('write', name, arity, described), check, apply };
  const { resultBytes, treeBytes, unpackedGrowth, movesValue, movesElements, isQuick } = described;
  const { storing, copiesTo } = described;
  const more = {
    ...(resultBytes && { resultBytes }),
    ...(treeBytes && { treeBytes }),
    ...(unpackedGrowth && { unpackedGrowth }),
    ...(movesValue && { movesValue }),
    ...(movesElements && { movesElements }),
    ...(storing && { storing }),
    ...(copiesTo && { copiesTo }),
    ...(isQuick && { isQuick }),
  };
  return withFullShape({ ...spec, ...more } as WriteSpec);
}

export const noCheck = () => null;
export const storesPlainly = () => 'plain' as const;

/** Returns null if the argument is not an integer. Beyond 2^53 it is rounded. */
export function integerAt(args: Args, index: number): number | null {
  const integer = parseInt64(args.bytes, args.start(index), args.end(index));
  return integer === null ? null : Number(integer);
}

/** The default of proto-max-bulk-len in Redis. No string can be longer. */
export const stringBytesMax = 512 * 1024 * 1024;
