/**
 * Determines what can be done with each command when its answer is lost, from the answer of the
 * nodes to COMMAND.
 */
import { blockOptionIn } from './block-time.js';
import type { CommandArguments } from './connection.js';
import type { Kind, Repeat } from './operation.js';

/** Commands that neither read nor write keys and can be executed twice without harm. */
const harmless = new Set([
  'client',
  'cluster',
  'command',
  'config',
  'echo',
  'info',
  'lastsave',
  'latency',
  'lolwut',
  'memory',
  'module',
  'object',
  'ping',
  'pubsub',
  'readonly',
  'readwrite',
  'role',
  'script',
  'select',
  'time',
  'unwatch',
  'watch',
]);
/** Scripts may write. Redis has no flag for this. */
const scripts = new Set(['eval', 'evalsha', 'fcall']);

/** The kinds of commands that are used when the user has no permission to run COMMAND. */
const blocking = new Set(['wait', 'waitaof', 'xread']);
const blockingWrites = new Set([
  'blpop',
  'brpop',
  'blmove',
  'brpoplpush',
  'blmpop',
  'bzpopmin',
  'bzpopmax',
  'bzmpop',
  'xreadgroup',
]);
/** These change an index or a cursor, and cannot be numbered. */
const indexWrites = ['ft.create', 'ft.dropindex', 'ft.cursor'];
const unnumbered = new Set(['publish', 'spublish', 'acl', 'tgcache', ...indexWrites]);
const reads = new Set([
  'exists',
  'get',
  'getrange',
  'mget',
  'pttl',
  'scan',
  'strlen',
  'ttl',
  'ft.search',
  'ft.aggregate',
  'ft.info',
  'ft._list',
]);
/** The subcommands of near caches. A table from before an upgrade may lack them too. */
const ofCaches: ReadonlyMap<string, Repeat> = new Map([
  ['tgcache|get', 'again'],
  ['tgcache|unchanged', 'again'],
  ['tgcache|fence', 'once'],
]);

export class CommandKinds {
  /** Kinds by lower-case name, with `container|subcommand` for subcommands. */
  private readonly kinds = new Map<string, Kind>();
  private readonly containers = new Set<string>();

  /** `commands` is the answer to COMMAND, or null if the user has no permission to run it. */
  constructor(private commands: unknown) {
    this.learn(commands);
  }

  learn(commands: unknown): void {
    this.commands = commands;
    for (const command of (commands ?? []) as readonly unknown[]) this.add(command, null);
  }

  private add(command: unknown, container: string | null): void {
    const entry = command as readonly unknown[];
    const name = String(entry[0]).toLowerCase();
    const flags = new Set([...(entry[2] as Iterable<unknown>)].map(String));
    const repeat = indexWrites.includes(name) ? 'never' : repeatOf(container ?? name, flags);
    this.kinds.set(name, { name, repeat, mayBlock: flags.has('blocking') });
    const subcommands = (entry[9] ?? []) as readonly unknown[];
    if (subcommands.length > 0) this.containers.add(name);
    for (const subcommand of subcommands) this.add(subcommand, name);
  }

  /** True if the nodes support numbered writes. Older nodes and Redis itself do not. */
  get canNumberWrites(): boolean {
    return this.commands === null || this.kinds.has('tgcache|session');
  }

  /** Returns the kind of a command. Nodes reject unknown commands themselves. */
  of(args: CommandArguments): Kind {
    const name = String(args[0]).toLowerCase();
    if ((name === 'xread' || name === 'xreadgroup') && blockOptionIn(args) === null) {
      return { name, repeat: name === 'xread' ? 'again' : 'once', mayBlock: false };
    }
    const isContainer = name === 'tgcache' || this.containers.has(name);
    const fullName = isContainer ? `${name}|${String(args[1]).toLowerCase()}` : name;
    const known = this.kinds.get(fullName) ?? kindForCaches(fullName) ?? this.kinds.get(name);
    const mayBlock = blocking.has(name) || blockingWrites.has(name);
    return known ?? { name, repeat: this.guess(name), mayBlock };
  }

  /**
   * Guesses the kind without the table of commands. Reads that are not listed here are sent like
   * writes, which only costs some bytes.
   */
  private guess(name: string): Repeat {
    if (this.commands !== null || blocking.has(name) || unnumbered.has(name)) return 'never';
    return reads.has(name) || harmless.has(name) ? 'again' : 'once';
  }
}

function kindForCaches(name: string): Kind | undefined {
  const repeat = ofCaches.get(name);
  return repeat === undefined ? undefined : { name, repeat, mayBlock: false };
}

function repeatOf(name: string, flags: ReadonlySet<string>): Repeat {
  // Writes that wait are numbered like others, so that no element is lost or handed out twice.
  // Other blocking commands are not repeated, because they refer to their connection, or to the
  // moment at which they began.
  if (flags.has('blocking') && !flags.has('write')) return 'never';
  if (flags.has('write') || scripts.has(name)) return 'once';
  return flags.has('readonly') || harmless.has(name) ? 'again' : 'never';
}
