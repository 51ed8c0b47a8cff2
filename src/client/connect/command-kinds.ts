/**
 * Classifies commands by whether they can be resent after their reply was lost (`Resend`). It
 * uses the flags that the nodes report in COMMAND. Built-in lists supply what those flags don't
 * express, and classify the commands that the reply lacks, or all of them if there is no reply.
 */
import { blockOptionIn } from './block-time.js';
import type { CommandArguments } from './connection.js';
import type { Kind, Resend } from './operation.js';

// These lists add to the flags in COMMAND, so they apply with or without its reply.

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
/**
 * These change a search index or cursor, but can't be sent with a session and a number (TGCACHE
 * ONCE). A node couldn't recognize a retry, so they are never resent.
 */
const indexWrites = ['ft.create', 'ft.dropindex', 'ft.cursor'];

// These lists apply to commands that COMMAND didn't report, whether or not it could be run.

const blocking = new Set(['wait', 'waitaof', 'xread']);
const blockingWrites = new Set([
  'blpop',
  'brpop',
  'blmove',
  'blmovem',
  'brpoplpush',
  'blmpop',
  'bzpopmin',
  'bzpopmax',
  'bzmpop',
  'bzmove',
  'xreadgroup',
]);
/**
 * The subcommands that near caches use. They are also missing from a COMMAND reply that predates an
 * upgrade of the cluster.
 */
const nearCacheCommands: ReadonlyMap<string, Resend> = new Map([
  ['tgcache|get', 'as-is'],
  ['tgcache|unchanged', 'as-is'],
  ['tgcache|fence', 'numbered'],
]);

// These lists only apply if the user isn't allowed to run COMMAND.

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
    const resend = indexWrites.includes(name) ? 'never' : resendOf(container ?? name, flags);
    this.kinds.set(name, { name, resend, mayBlock: flags.has('blocking') });
    const subcommands = (entry[9] ?? []) as readonly unknown[];
    if (subcommands.length > 0) this.containers.add(name);
    for (const subcommand of subcommands) this.add(subcommand, name);
  }

  /** True if the nodes support numbered writes, which Redis does not. */
  get canNumberWrites(): boolean {
    return this.commands === null || this.kinds.has('tgcache|session');
  }

  /** Returns the kind of a command. Nodes reject unknown commands themselves. */
  of(args: CommandArguments): Kind {
    const name = String(args[0]).toLowerCase();
    if ((name === 'xread' || name === 'xreadgroup') && blockOptionIn(args) === null) {
      return { name, resend: name === 'xread' ? 'as-is' : 'numbered', mayBlock: false };
    }
    const isContainer = name === 'tgcache' || this.containers.has(name);
    const fullName = isContainer ? `${name}|${String(args[1]).toLowerCase()}` : name;
    const listed = this.kinds.get(fullName) ?? nearCacheKind(fullName) ?? this.kinds.get(name);
    const mayBlock = blocking.has(name) || blockingWrites.has(name);
    return listed ?? { name, resend: this.guess(name), mayBlock };
  }

  /**
   * Classifies a command that isn't in the COMMAND reply. Without that reply, an unlisted read is
   * numbered like a write, which only costs a few bytes.
   */
  private guess(name: string): Resend {
    if (this.commands !== null || blocking.has(name) || unnumbered.has(name)) return 'never';
    return reads.has(name) || harmless.has(name) ? 'as-is' : 'numbered';
  }
}

function nearCacheKind(name: string): Kind | undefined {
  const resend = nearCacheCommands.get(name);
  return resend === undefined ? undefined : { name, resend, mayBlock: false };
}

function resendOf(name: string, flags: ReadonlySet<string>): Resend {
  // Blocking writes are numbered like other writes, so that no element is lost or handed out twice.
  // Other blocking commands aren't resent, because their meaning depends on their connection or on
  // the moment when they began.
  if (flags.has('blocking') && !flags.has('write')) return 'never';
  if (flags.has('write') || scripts.has(name)) return 'numbered';
  return flags.has('readonly') || harmless.has(name) ? 'as-is' : 'never';
}
