/** Implements the GEO commands, which store positions in a sorted set with geohashes as scores. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { collectAll } from '../../bytes/capacity-error.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import type {
  ApplyContext,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
} from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { levelOfRead } from '../../specs/newer-options.js';
import {
  oneKey,
  readSpec,
  syntaxError,
  twoKeys,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { sendStreamed } from '../../values/streamed-replies.js';
import { storeTree } from '../../values/tree-access.js';
import {
  addMember,
  growing,
  openSortedSet,
  sortedSetCode,
} from '../sorted-sets/sorted-set-values.js';
import { type AddOptions, addMembers } from '../sorted-sets/zadd.js';
import { distanceBetween } from './distances.js';
import { distanceText, positionAt, unitAt } from './geo-arguments.js';
import { geohashText, type Position, positionOf, scoreOf } from './geo-hash.js';
import { FoundMembers, GeoSearch, replyPosition } from './geo-search.js';
import { tooManyVertices } from './polygon.js';
import {
  levelOfSearch,
  type SearchForm,
  type SearchOptions,
  searchOptions,
  storedAt,
} from './search-options.js';

const argsPerMember = 3;

/** A search with more candidates than this is streamed in steps. */
const fewMembers = 1000;

/** Parses the options of GEOADD. Three arguments follow for each member. */
function addOptions(args: Args): AddOptions {
  const options = {
    onlyNew: false,
    onlyExisting: false,
    onlyGreater: false,
    onlyLess: false,
    countsChanged: false,
    increments: false,
    first: 2,
  };
  for (; options.first < args.count; options.first++) {
    if (args.is(options.first, 'NX')) options.onlyNew = true;
    else if (args.is(options.first, 'XX')) options.onlyExisting = true;
    else if (args.is(options.first, 'CH')) options.countsChanged = true;
    else break;
  }
  return options;
}

function checkAdd(args: Args): string | null {
  const { onlyNew, onlyExisting, first } = addOptions(args);
  const rest = args.count - first;
  if (rest === 0 || rest % 3 !== 0 || (onlyNew && onlyExisting)) return syntaxError;
  for (let at = first; at < args.count; at += 3) {
    const position = positionAt(args, at);
    if (typeof position === 'string') return position;
  }
  return null;
}

function geoadd(context: ApplyContext, args: Args, reply: ReplySink): void {
  const score = (at: number) => scoreOf(positionAt(args, at) as Position);
  addMembers(context, args, reply, addOptions(args), argsPerMember, score);
}

/** Returns NaN if there is no such member. */
function memberScore(set: SortedSetItems | null, args: Args, index: number): number {
  return set?.score(args.bytes, args.start(index), args.end(index)) ?? Number.NaN;
}

/** Creates a read that replies once per requested member, for GEOPOS and GEOHASH. */
function each(
  present: (score: number, reply: ReplySink) => void,
  absent: (reply: ReplySink) => void,
): ReadSpec['read'] {
  return (context, args, reply) => {
    const set = openSortedSet(context, args, reply);
    if (set === undefined) return;
    reply.array(args.count - 2);
    for (let at = 2; at < args.count; at++) {
      const score = memberScore(set, args, at);
      if (Number.isNaN(score)) absent(reply);
      else present(score, reply);
    }
  };
}

function geodist(context: ReadContext, args: Args, reply: ReplySink): void {
  if (args.count > 5) return reply.error(syntaxError);
  const unit = args.count === 5 ? unitAt(args, 4) : 1;
  if (typeof unit === 'string') return reply.error(unit);
  const set = openSortedSet(context, args, reply);
  if (set === undefined) return;
  const [one, other] = [memberScore(set, args, 2), memberScore(set, args, 3)];
  if (Number.isNaN(one) || Number.isNaN(other)) return reply.nil();
  reply.text(distanceText(distanceBetween(positionOf(one), positionOf(other)) / unit));
}

/**
 * Opens the set to search and parses the arguments. Returns null after an error reply; `set` is
 * null if there is no such key.
 */
function openSearch(context: ReadContext, args: Args, reply: ReplySink, form: SearchForm) {
  const { keyspace } = context;
  const record = ofType(sortedSetCode, context, context.find(args, form.source), reply);
  if (record === null) return null;
  const set =
    record === ABSENT ? null : new SortedSetItems(keyspace.collection(SortedSetItems).tree.nodes);
  if (set !== null) keyspace.openTree(record, set);
  const options = searchOptions(args, form, set, levelOfRead(context));
  if (typeof options !== 'string') return { set, options };
  if (options === tooManyVertices) keyspace.budget.noteLimit(options);
  reply.error(options);
  return null;
}

function search(form: SearchForm): ReadSpec['read'] {
  return (context, args, reply) => {
    const opened = openSearch(context, args, reply, form);
    if (opened === null) return;
    const { set, options } = opened;
    if (set === null) reply.array(0);
    else replyFound(context, set, options, reply);
  };
}

function replyFound(
  { keyspace }: ReadContext,
  set: SortedSetItems,
  options: SearchOptions,
  reply: ReplySink,
): void {
  const found = new GeoSearch(keyspace, set, options);
  sendStreamed(new FoundMembers(found, options), found.candidates > fewMembers, reply);
}

/** GEOSEARCHSTORE, and GEORADIUS and GEORADIUSBYMEMBER, which can also return the result. */
function searchAndStore(form: SearchForm, event: string) {
  return (context: ApplyContext, args: Args, reply: ReplySink): void => {
    const opened = openSearch(context, args, reply, form);
    if (opened === null) return;
    const { set, options } = opened;
    if (options.storeAt === 0) {
      if (set === null) reply.array(0);
      else replyFound(context, set, options, reply);
      return;
    }
    const result = context.keyspace.collection(SortedSetItems);
    const found = set === null ? null : new GeoSearch(context.keyspace, set, options);
    const isCollected = found === null || collectAll(found.run(), reply);
    // The result is stored, so every node does this search.
    context.keyspace.budget.visitedByAll(found?.allowance.steps ?? 0);
    if (!isCollected) return;
    result.create();
    for (const index of found?.order ?? []) {
      const { members, distances, scores } = found!;
      const score = options.storesDistance ? distances[index]! / options.unit : scores[index]!;
      addMember(result, score, members.bytes, members.start(index), members.end(index));
    }
    storeTree(context, args, reply, options.storeAt, result, growing, event);
  };
}

const described = { group: 'geo', level: Level.sortedSets, flags: [] } as const;
const searchComplexity = 'O(N+log(M))';
const area =
  '[FROMMEMBER member | FROMLONLAT longitude latitude] ' +
  '<BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI> | ' +
  'BYPOLYGON num-vertices longitude latitude [longitude latitude ...]> ' +
  '[ASC | DESC] [COUNT count [ANY]]';
const details = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const radius = `radius <M | KM | FT | MI> ${details} [COUNT count [ANY]] [ASC | DESC]`;

/** The GEORADIUS commands, which predate GEOSEARCH. `from` is the syntax of their centre. */
const older = [
  { name: 'georadius', center: 'position', arity: -6, from: 'longitude latitude' },
  { name: 'georadiusbymember', center: 'member', arity: -5, from: 'member' },
] as const;

function olderCommands(): readonly KeyspaceSpec[] {
  return older.flatMap(({ name, center, arity, from }, at) => {
    const form: SearchForm = { name, source: 1, center, mayStore: true };
    const what = center === 'member' ? 'a member' : 'a position';
    const summary = `Returns the members within a distance from ${what}.`;
    const read = readSpec(
      280 + at,
      `${name}_ro`,
      arity,
      {
        ...described,
        since: '3.2.10',
        complexity: searchComplexity,
        summary,
        syntax: `key ${from} ${radius}`,
      },
      search({ ...form, mayStore: false }),
    );
    const write = writeSpec(
      282 + at,
      name,
      arity,
      {
        ...described,
        flags: ['denyoom', 'movablekeys'],
        keys: {
          ...withKeyUses(oneKey, 'RO access'),
          storedAt,
          storedAfter: ['STORE', 'STOREDIST'],
        },
        since: '3.2.0',
        complexity: searchComplexity,
        summary: summary.replace('Returns', 'Returns or stores'),
        syntax: `key ${from} ${radius} [STORE key | STOREDIST key]`,
      },
      // Whether the arguments are valid depends on the key: apply() reports all errors.
      () => null,
      searchAndStore(form, 'georadiusstore'),
    );
    const { check: _check, apply: _apply, ...base } = write;
    const withoutStore: ReadSpec = { ...base, kind: 'read', opcode: read.opcode, read: read.read };
    return [
      read,
      { ...write, readFor: (args: Args) => (storedAt(args) > 0 ? null : withoutStore) },
    ];
  });
}

const searchForm: SearchForm = {
  name: 'geosearch',
  source: 1,
  center: 'options',
  mayStore: false,
};

export const geoCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    275,
    'geoadd',
    -5,
    {
      ...described,
      flags: ['denyoom'],
      keys: withKeyUses(oneKey, 'RW update'),
      since: '3.2.0',
      complexity: 'O(log(N))',
      summary: 'Adds geospatial members to a sorted set.',
      syntax: 'key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]',
      isQuick: () => true,
    },
    checkAdd,
    geoadd,
  ),
  readSpec(
    276,
    'geopos',
    -2,
    {
      ...described,
      since: '3.2.0',
      complexity: 'O(N)',
      summary: 'Returns the longitudes and latitudes of members.',
      syntax: 'key [member [member ...]]',
    },
    each(replyPosition, (reply) => reply.nilArray()),
  ),
  readSpec(
    277,
    'geohash',
    -2,
    {
      ...described,
      since: '3.2.0',
      complexity: 'O(N)',
      summary: 'Returns geospatial members as geohash strings.',
      syntax: 'key [member [member ...]]',
    },
    each(
      (score, reply) => reply.text(geohashText(positionOf(score))),
      (reply) => reply.nil(),
    ),
  ),
  readSpec(
    278,
    'geodist',
    -4,
    {
      ...described,
      since: '3.2.0',
      summary: 'Measures how far apart two members are, in meters unless you give a unit.',
      syntax: 'key member1 member2 [M | KM | FT | MI]',
    },
    geodist,
  ),
  readSpec(
    279,
    'geosearch',
    -7,
    {
      ...described,
      since: '6.2.0',
      complexity: searchComplexity,
      summary: 'Returns the members within a circle, a rectangle or a polygon.',
      levelOf: levelOfSearch(searchForm),
      syntax: `key ${area} ${details}`,
    },
    search(searchForm),
  ),
  ...olderCommands(),
  writeSpec(
    284,
    'geosearchstore',
    -8,
    {
      ...described,
      flags: ['denyoom'],
      keys: withKeyUses(twoKeys, 'OW update', 'RO access'),
      since: '6.2.0',
      complexity: searchComplexity,
      summary: 'Stores the members within a circle, a rectangle or a polygon in a key.',
      levelOf: levelOfSearch({ ...searchForm, source: 2 }),
      syntax: `destination source ${area} [STOREDIST]`,
    },
    () => null,
    searchAndStore({ ...searchForm, name: 'geosearchstore', source: 2 }, 'geosearchstore'),
  ),
];
