/** Specifies local commands, which a node answers itself without using the log. */

import type { SessionReadSpec } from '../group/group.js';
import type { Args } from '../resp/args.js';
import type { ReplySink } from '../resp/reply-sink.js';
import type { KeySpec, KeyspaceSpec, SpecBase } from '../statemachine/api/specs.js';
import type { ChannelSpec } from './acl/selector.js';
import type { Client, Stall } from './clients/client.js';
import type { LocalCommand } from './clients/session.js';

/**
 * The result of running a local command: undefined if it has written its reply, a stall if it must
 * run again later, or a promise that resolves once the reply is in `client.reply`.
 */
export type Outcome = void | Stall | Promise<void>;

/** A subcommand that the node answers itself, or a command of the keyspace. */
export type Subcommand = LocalSpec | KeyspaceSpec | SessionReadSpec;

export interface LocalSpec extends LocalCommand {
  /** The arguments that are channels, for ACL checks. As in Redis, anyone may unsubscribe. */
  readonly channels?: ChannelSpec;
  /**
   * The arguments that are shard channels. COMMAND reports them as keys with the flag `not_key`.
   */
  readonly shardChannels?: KeySpec | undefined;
  /** True if `run` passes the command to the group as another command. Only that one is counted. */
  readonly delegates?: boolean;
  /** True if TGCACHE ONCE may contain the command, which handles `args.attempt` itself. */
  readonly takesAttempt?: boolean;
  /**
   * The full name of the command whose ACL rules apply to this subcommand. Rules can't refer to
   * this subcommand directly.
   */
  readonly ruledAs?: string;
  /**
   * True if Redis treats the subcommands as plain arguments: COMMAND and ACL show a single command.
   */
  readonly oneCommand?: boolean;
  /**
   * Returns the keyspace command to run instead for these arguments, or null. `isQueued` is true
   * inside a transaction, where commands can't block.
   */
  readonly keyspaceSpec?: (args: Args, isQueued: boolean) => KeyspaceSpec | null;
  /** Subcommands by lower-case name. `run` is for the command without a subcommand. */
  readonly subcommands?: ReadonlyMap<string, Subcommand>;
  run(client: Client, args: Args, reply: ReplySink): Outcome;
}

/** The optional fields of a specification. */
type Described = Partial<Omit<SpecBase, 'name' | 'arity' | 'summary'>> &
  Pick<
    LocalSpec,
    | 'anytime'
    | 'allowsProvisional'
    | 'outlastsWrongData'
    | 'channels'
    | 'shardChannels'
    | 'delegates'
    | 'takesAttempt'
    | 'ruledAs'
    | 'oneCommand'
    | 'keyspaceSpec'
  > & {
    readonly summary: string;
  };

/** Maximum length, in bytes, of an unknown subcommand in the error, as in Redis. */
const shownMax = 128;

/** Redis: addReplySubcommandSyntaxError */
export function wrongSubcommand(name: string, args: Args): string {
  const shown = args.printed(1, shownMax);
  return (
    `ERR unknown subcommand or wrong number of arguments for '${shown}'. ` +
    `Try ${name.toUpperCase()} HELP.`
  );
}

/** The ACL categories that HELP inherits from its command. */
const helpCategories: LocalSpec['acl'] = ['slow', 'connection', 'keyspace', 'scripting', 'stream'];
const fastConnection: LocalSpec['acl'] = ['fast', 'connection'];
const fastFlags: LocalSpec['flags'] = ['loading', 'stale', 'fast'];
const helpFlags: LocalSpec['flags'] = ['loading', 'stale'];

/**
 * Creates the specification of a local command, with defaults for most fields. A subcommand without
 * `acl` or `flags` gets those of its container, which for TGCACHE means administrators only.
 */
export function local(
  name: string,
  arity: number,
  described: Described,
  run: LocalSpec['run'],
): LocalSpec {
  return {
    kind: 'local',
    name,
    arity,
    flags: fastFlags,
    acl: fastConnection,
    keys: { first: 0, last: 0, step: 0 },
    group: 'connection',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '',
    ...described,
    run,
  };
}

/**
 * Creates a command with subcommands, such as CLIENT. `alone` runs the command without a
 * subcommand, as for COMMAND. Subcommands without ACL categories or flags inherit those of the
 * command. As in Redis, the command itself is only in the category `slow` if it does nothing
 * without a subcommand.
 */
export function container(
  name: string,
  described: Described,
  subcommands: readonly Subcommand[],
  alone?: LocalSpec['run'],
): LocalSpec {
  const refuse: LocalSpec['run'] = (_client, args, reply) =>
    reply.error(wrongSubcommand(name, args));
  const parent = local(name, alone === undefined ? -2 : -1, described, alone ?? refuse);
  const helpAcl = parent.acl.filter((category) => helpCategories.includes(category));
  const shared = { acl: helpAcl, flags: helpFlags, group: parent.group, since: parent.since };
  // A keyspace subcommand must not be copied, because its opcode in the log resolves to the
  // original object, and the server has to use the same one.
  const parts = subcommands.map((sub) => (sub.kind === 'local' ? partOf(parent, sub) : sub));
  const help = { ...helpOf(name, shared, parts), container: name };
  const subs = new Map([...parts, help].map((spec) => [spec.name, spec]));
  const acl: LocalSpec['acl'] =
    alone === undefined && parent.oneCommand !== true ? ['slow'] : parent.acl;
  return { ...parent, acl, subcommands: subs };
}

/** Returns a copy of a local subcommand that knows its container. */
function partOf(parent: LocalSpec, sub: LocalSpec): LocalSpec {
  const whole = parent.oneCommand === true ? ({ unnamed: true } as const) : {};
  const named = { ...sub, ...whole, container: parent.name };
  const acl = sub.acl === fastConnection ? parent.acl : sub.acl;
  return { ...named, acl, flags: sub.flags === fastFlags ? parent.flags : sub.flags };
}

function helpOf(
  name: string,
  shared: Partial<SpecBase>,
  subcommands: readonly Subcommand[],
): LocalSpec {
  const upper = name.toUpperCase();
  const lines = [`${upper} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const spec of subcommands) {
    lines.push(`${spec.name.toUpperCase()} ${spec.syntax}`.trim(), `    ${spec.summary}`);
  }
  lines.push('HELP', '    Lists the subcommands.');
  const described = { ...shared, summary: 'Lists the subcommands and their syntax.' };
  return local('help', 2, described, (_client, _args, reply) => {
    reply.array(lines.length);
    for (const line of lines) reply.simple(line);
  });
}
