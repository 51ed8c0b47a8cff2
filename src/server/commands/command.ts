/** COMMAND and its subcommands, which describe the available commands to clients. */

import { matchesGlob } from '../../group/glob-names.js';
import type { Args } from '../../resp/args.js';
import {
  type Fields,
  type FieldValue,
  fieldsOf,
  mapOf,
  setOf,
  writeValue,
} from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import {
  fullName,
  hasWrongKeyCount,
  type KeySpec,
  type KeyUse,
  keyPositions,
  noKeys,
  oneKey,
  storedUse,
  useOfKey,
  usesOf,
} from '../../statemachine/api/specs.js';
import { type AnySpec, arityFits, type CommandTable, subcommandsOf } from '../command-table.js';
import type { Extensions } from '../extensions.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import { withoutAttempt } from '../once.js';
import { type DocArgument, parseSyntax } from './command-syntax.js';
import { tipsOf } from './command-tips.js';
import { commandsOfModule } from './modules.js';

/** The `limit` that makes the first half of the remaining arguments keys, as in XREAD. */
const firstHalfLimit = 2;

export interface CommandCommandParts {
  readonly extensions: Extensions;
  readonly table: CommandTable;
}

const shared = {
  group: 'server',
  acl: ['slow', 'connection'],
  flags: ['loading', 'stale'],
  since: '2.8.13',
} as const;

export function commandCommands(parts: CommandCommandParts): LocalSpec[] {
  const named = { ...shared, syntax: '[command-name [command-name ...]]' };
  const subcommands = [
    local('count', 2, { ...shared, summary: 'Returns the number of commands.' }, (_c, _a, reply) =>
      reply.integer(parts.table.all.length),
    ),
    local(
      'info',
      -2,
      { ...named, summary: "Returns the given commands' arity, flags and key positions." },
      (_c, args, reply) => {
        if (args.count === 2) return describeAll(parts, reply);
        reply.array(args.count - 2);
        for (let index = 2; index < args.count; index++) {
          const spec = parts.table.named(args.text(index));
          if (spec === null) reply.nil();
          else writeValue(reply, description(spec, args.text(index).toLowerCase()));
        }
      },
    ),
    local(
      'docs',
      -2,
      { ...named, summary: "Returns commands' summaries and arguments." },
      (_c, args, reply) => docs(parts, args, reply),
    ),
    local(
      'list',
      -2,
      {
        ...shared,
        summary: 'Lists the names of commands.',
        syntax: '[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]',
      },
      (_c, args, reply) => list(parts, args, reply),
    ),
    local(
      'getkeys',
      -3,
      { ...shared, summary: 'Extracts the keys of a command.', syntax: 'command [arg [arg ...]]' },
      (_c, args, reply) => getKeys(parts, args, reply),
    ),
    local(
      'getkeysandflags',
      -3,
      {
        ...shared,
        since: '7.0.0',
        summary: 'Extracts the keys of a command and how it uses them.',
        syntax: 'command [arg [arg ...]]',
      },
      (_c, args, reply) => getKeysAndFlags(parts, args, reply),
    ),
  ];
  const described = { ...shared, summary: 'Describes the commands that this node supports.' };
  return [
    container('command', described, subcommands, (_c, _a, reply) => describeAll(parts, reply)),
  ];
}

function describeAll(parts: CommandCommandParts, reply: ReplySink): void {
  writeValue(
    reply,
    parts.table.all.map((spec) => description(spec, spec.name)),
  );
}

/** Describes a command (Redis: addReplyCommandInfo). */
function description(spec: AnySpec, name: string): FieldValue {
  const keys = shardChannelsOf(spec) ?? spec.keys;
  // As in Redis, positions that depend on other arguments are only in the key specifications below.
  const isFixed = keys.countAt === undefined && keys.behind === undefined;
  const { first, last, step } = isFixed ? keys : keys.storesFirst ? oneKey : noKeys;
  const subcommands = subcommandsOf(spec);
  // As in Redis, a command that does nothing without a subcommand has no flags of its own.
  const flags = spec.arity === -2 && subcommands.length > 0 ? [] : spec.flags;
  return [
    name,
    spec.arity,
    statuses(flags),
    first,
    last,
    step,
    statuses(spec.acl, '@'),
    setOf(tipsOf(fullName(spec))),
    setOf(keySpecs(spec)),
    subcommands.map((sub) => description(sub, fullName(sub))),
  ];
}

/** Returns a set of status replies. */
function statuses(words: readonly string[], prefix = ''): FieldValue {
  return setOf(words.map((word) => (reply) => reply.simple(prefix + word)));
}

function shardChannelsOf(spec: AnySpec): KeySpec | undefined {
  return spec.kind === 'local' ? spec.shardChannels : undefined;
}

/** Returns the key specifications. Keys that are used in the same way share one. */
function keySpecs(spec: AnySpec): readonly FieldValue[] {
  const keySpec = (use: string, search: Fields) =>
    fieldsOf({ flags: statuses(use.split(' ')), ...search });
  const channels = shardChannelsOf(spec);
  if (channels !== undefined) return [keySpec('not_key', keySearch(channels, 0, true))];
  const { first, useOf, storesFirst = false } = spec.keys;
  if (first === 0) return [];
  const uses = usesOf(spec);
  const more = useOf === undefined ? '' : ' variable_flags';
  return [
    ...(storesFirst ? [keySpec(storedUse, keySearch(oneKey, 0, true))] : []),
    ...uses.map((use, at) => keySpec(use + more, keySearch(spec.keys, at, at === uses.length - 1))),
    ...otherKeys(spec.keys).map(({ use, after }) =>
      keySpec(
        use,
        after === null ? unknownSearch : searchAfterKeyword(after, Math.abs(spec.arity), 0, 0),
      ),
    ),
  ];
}

interface OtherKey {
  readonly use: KeyUse;
  /** The word before the key, or null if the position is unknown. */
  readonly after: string | null;
}

/** Returns the keys that appear in options, such as SORT's BY and STORE. */
function otherKeys({ patternAt, storedAt, storedAfter }: KeySpec): readonly OtherKey[] {
  const read: readonly OtherKey[] =
    patternAt === undefined ? [] : [{ use: 'RO access', after: null }];
  if (storedAt === undefined) return read;
  return [...read, ...(storedAfter ?? [null]).map((after) => ({ use: storedUse, after }))];
}

const searchSpec = (type: string, spec: Fields) => fieldsOf({ type, spec: fieldsOf(spec) });

const unknownSearch: Fields = {
  begin_search: searchSpec('unknown', {}),
  find_keys: searchSpec('unknown', {}),
};

/**
 * Returns where the keys of one specification begin and how to find the others. It describes the
 * command's key number `at`, counting from 0, and with `isLast` all later keys too.
 */
function keySearch(keys: KeySpec, at: number, isLast: boolean): Fields {
  const { first, last, step: keystep, countAt, behind } = keys;
  if (behind !== undefined) return searchAfterKeyword(behind, first, -1, firstHalfLimit);
  const begin = first + at * keystep;
  const end = isLast ? last : begin;
  const lastkey = end < 0 ? end : end - begin;
  return {
    begin_search: searchSpec('index', { index: countAt ?? begin }),
    find_keys:
      countAt === undefined
        ? searchSpec('range', { lastkey, keystep, limit: 0 })
        : searchSpec('keynum', { keynumidx: 0, firstkey: first - countAt, keystep }),
  };
}

/**
 * Returns a key specification for keys that follow a keyword. The search for the keyword starts at
 * argument `startfrom`, and `lastkey` and `limit` select the keys among the arguments after it.
 */
function searchAfterKeyword(
  keyword: string,
  startfrom: number,
  lastkey: number,
  limit: number,
): Fields {
  return {
    begin_search: searchSpec('keyword', { keyword, startfrom }),
    find_keys: searchSpec('range', { lastkey, keystep: 1, limit }),
  };
}

function docs(parts: CommandCommandParts, args: Args, reply: ReplySink): void {
  const chosen: [string, FieldValue][] = [];
  if (args.count === 2) {
    for (const spec of parts.table.all) chosen.push([spec.name, documentation(spec)]);
  }
  for (let index = 2; index < args.count; index++) {
    const spec = parts.table.named(args.text(index));
    if (spec !== null) chosen.push([args.text(index).toLowerCase(), documentation(spec)]);
  }
  writeValue(reply, mapOf(chosen));
}

function documentation(spec: AnySpec): FieldValue {
  const { summary, since, group, complexity } = spec;
  const subcommands = subcommandsOf(spec).map((sub) => [
    `${spec.name}|${sub.name}`,
    documentation(sub),
  ]);
  return fieldsOf({
    summary,
    since,
    group,
    complexity,
    arguments: unlessEmpty(parseSyntax(spec.syntax).map(documentedArgument)),
    subcommands: subcommands.length === 0 ? undefined : fieldsOf(Object.fromEntries(subcommands)),
  });
}

function unlessEmpty(values: readonly FieldValue[]): FieldValue | undefined {
  return values.length === 0 ? undefined : values;
}

function documentedArgument(argument: DocArgument): FieldValue {
  const { name, type, token, arguments: nested, optional = false, multiple = false } = argument;
  const flags = [...(optional ? ['optional'] : []), ...(multiple ? ['multiple'] : [])];
  return fieldsOf({
    name,
    type,
    display_text: nested === undefined && token !== name ? name : undefined,
    key_spec_index: type === 'key' ? 0 : undefined,
    token,
    flags: flags.length === 0 ? undefined : statuses(flags),
    arguments: nested?.map(documentedArgument),
  });
}

function list(parts: CommandCommandParts, args: Args, reply: ReplySink): void {
  let chosen = parts.table.all.flatMap((spec) => [spec, ...subcommandsOf(spec)]);
  if (args.count > 2) {
    if (args.count !== 5 || !args.is(2, 'FILTERBY')) return reply.error('ERR syntax error');
    const wanted = args.text(4).toLowerCase();
    if (args.is(3, 'MODULE')) {
      const names = commandsOfModule(parts.extensions, wanted);
      chosen = chosen.filter((spec) => names.includes(spec.container ?? spec.name));
    } else if (args.is(3, 'ACLCAT')) {
      chosen = chosen.filter((spec) => (spec.acl as readonly string[]).includes(wanted));
    } else if (args.is(3, 'PATTERN')) {
      chosen = chosen.filter((spec) => matchesGlob(wanted, fullName(spec)));
    } else return reply.error('ERR syntax error');
  }
  writeValue(reply, chosen.map(fullName));
}

interface Call {
  readonly spec: AnySpec;
  readonly args: Args;
  /** The positions of the keys in `args`. */
  readonly keys: readonly number[];
}

/** Parses the command in the arguments from 2 on. Returns an error text if it is invalid. */
function callIn(parts: CommandCommandParts, given: Args): Call | string {
  const args = withoutAttempt(given.from(2));
  const table = parts.table;
  const sub = args.count > 1 ? table.named(`${args.text(0)}|${args.text(1)}`) : null;
  const spec = sub ?? table.named(args.text(0));
  if (spec === null) return 'ERR Invalid command specified';
  if (spec.keys.first === 0) return 'ERR The command has no key arguments';
  if (!arityFits(spec.arity, args.count)) {
    return 'ERR Invalid number of arguments specified for command';
  }
  if (!hasWrongKeyCount(spec, args)) return { spec, args, keys: keyPositions(spec, args) };
  const needsKeys = !spec.flags.includes('no_mandatory_keys');
  return needsKeys ? 'ERR Invalid arguments specified for command' : { spec, args, keys: [] };
}

function getKeys(parts: CommandCommandParts, given: Args, reply: ReplySink): void {
  const call = callIn(parts, given);
  if (typeof call === 'string') return reply.error(call);
  const { args, keys } = call;
  reply.array(keys.length);
  for (const index of keys) reply.bulk(args.bytes, args.start(index), args.end(index));
}

function getKeysAndFlags(parts: CommandCommandParts, given: Args, reply: ReplySink): void {
  const call = callIn(parts, given);
  if (typeof call === 'string') return reply.error(call);
  const { spec, args, keys } = call;
  reply.array(keys.length);
  for (const [nth, index] of keys.entries()) {
    reply.array(2);
    reply.bulk(args.bytes, args.start(index), args.end(index));
    const use = spec.keys.shownUseOf?.(args) ?? useOfKey(spec, args, nth);
    writeValue(reply, statuses(use.split(' ')));
  }
}
