/** Reads keys, their values and server information from a source, reconnecting after failures. */

import { setTimeout as sleep } from 'node:timers/promises';
import { parseInfo } from '../../admin/client/info.js';
import { RespSession } from '../../admin/client/resp-session.js';
import { CommandError } from '../../admin/command-error.js';
import { ErrorReply } from '../../net/resp-client.js';
import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { blessedKeysIn, lacksKey, showsBlessing } from '../rdb/blessings.js';
import { aboutSource, type Source } from './source.js';
import type { Offsets } from './steps.js';

export interface KeyState {
  /** The value as DUMP returns it. */
  readonly payload: Buffer;
  /** The expiry time in unix ms as a decimal string, or '0' if the key doesn't expire. */
  readonly due: string;
  /** Absent if the source lacks BLESS. */
  readonly isBlessed?: boolean;
  readonly offsets: Offsets;
}

/** Null if the key does not exist. `elsewhere` if another master of a Redis Cluster has it. */
export type FoundState = KeyState | null | 'elsewhere';

/** The timeout for each reply. */
const answerMs = 60_000;
/** The delay before a failed read is retried. */
const pauseMs = 500;
const elsewhere = /^(MOVED|ASK) /;
const transient = /^(LOADING|BUSY|MASTERDOWN|CLUSTERDOWN|TRYAGAIN) /;
const infoReplication = ['INFO', 'replication'];
/** The number of names that SCAN is asked for at once. */
const pageKeys = 1000;

export class SourceReader {
  private session: Promise<RespSession> | null = null;
  private isClosed = false;
  private hasAnswered = false;
  /**
   * Set this for a Redis Cluster, where a master may be demoted by a failover. The reader then
   * sends READONLY and keeps reading from it. Otherwise a source that is a replica is an error.
   */
  isInCluster = false;
  /** False once PEXPIRETIME has proved unavailable, as in Redis before 7.0, so PTTL is used. */
  private hasExpireTime = true;
  /** Whether the source knows BLESS, or null if that hasn't been asked on this connection. */
  private hasBless: boolean | null = null;

  constructor(
    private readonly source: Source,
    private readonly onWarning: (message: string) => void,
  ) {}

  /**
   * Reads these keys, waiting for the source if it is unreachable. Throws CommandError if it
   * refuses, or if it has become a replica. After a switch, the source replicates from our cluster,
   * so importing its values would overwrite newer ones.
   */
  async states(database: number, names: readonly string[]): Promise<FoundState[]> {
    const keys = names.map((name) => Buffer.from(name, 'latin1'));
    const time = this.hasExpireTime ? 'PEXPIRETIME' : 'PTTL';
    const hasBless = await this.knowsBless();
    const commands = keys.flatMap((key) => [
      ['DUMP', key],
      [time, key],
      ...(hasBless ? [['BLESS', 'GET', key]] : []),
    ]);
    const all = [infoReplication, ...commands, infoReplication];
    const [before, ...replies] = await this.ask(database, all);
    const offsets = [this.offsetIn(before!), this.offsetIn(replies.pop()!)] as const;
    const isOld = replies.some((reply) => reply instanceof Error && isUnknown(reply));
    if (isOld && this.hasExpireTime) {
      this.hasExpireTime = false;
      return this.states(database, names);
    }
    const nowMs = this.hasExpireTime ? null : Date.now();
    const each = hasBless ? 3 : 2;
    return keys.map((_, at) => stateIn(replies.slice(each * at, each * (at + 1)), nowMs, offsets));
  }

  async knowsBless(): Promise<boolean> {
    this.hasBless ??= blessedKeysIn((await this.ask(0, [['INFO', 'stats']]))[0]) !== null;
    return this.hasBless;
  }

  /** Returns which of these keys do not exist. */
  async missing(database: number, names: readonly string[]): Promise<string[]> {
    const commands = names.map((name) => ['PTTL', Buffer.from(name, 'latin1')]);
    const replies = await this.ask(database, commands);
    return names.filter((_, at) => {
      const reply = replies[at]!;
      if (reply instanceof Error && !elsewhere.test(reply.message)) throw refusal(reply);
      return String(reply) === '-2';
    });
  }

  /** Returns whether no database has any key. */
  async isEmpty(): Promise<boolean> {
    return (await this.usedDatabases()).length === 0;
  }

  /** Returns the databases that have keys. */
  async usedDatabases(): Promise<number[]> {
    const info = String(await this.must(0, ['INFO', 'keyspace']));
    return [...info.matchAll(/^db(\d+):keys=[1-9]/gm)].map(([, database]) => Number(database));
  }

  /**
   * Returns which of these databases exist. It probes with SELECT, because managed services often
   * refuse CONFIG GET.
   */
  async existing(databases: readonly number[]): Promise<number[]> {
    const commands = databases.map((database) => ['SELECT', String(database)]);
    const replies = await this.ask(0, commands);
    const refused = replies.find(isForbidden);
    if (refused !== undefined) throw refusal(refused);
    return databases.filter((_, at) => !(replies[at] instanceof Error));
  }

  /** Yields the names of all keys, or those of a type, a page at a time. Some may come twice. */
  names(
    database: number,
    match: string | null,
    type?: string,
  ): AsyncGenerator<string[], void, void> {
    const ofType = type === undefined ? [] : ['TYPE', type];
    return scan((words) => this.must(database, [...words, ...ofType]), match);
  }

  /** Returns whether the source knows PSYNC, which managed services may remove. */
  async hasPsync(): Promise<boolean> {
    // Without arguments PSYNC always fails, and the error shows whether the command exists.
    const [reply] = await this.ask(0, [['PSYNC']]);
    return !(reply instanceof Error && isUnknown(reply));
  }

  /**
   * Returns the position of the source in its stream of changes. Throws CommandError if the source
   * is a replica.
   */
  async offset(): Promise<number> {
    return this.offsetIn(await this.must(0, infoReplication));
  }

  private offsetIn(replication: Reply): number {
    return Number(this.checkMaster(replication).get('master_repl_offset'));
  }

  private checkMaster(replication: Reply): ReadonlyMap<string, string> {
    if (replication instanceof Error) throw refusal(replication);
    const info = parseInfo(String(replication));
    // During FAILOVER the source already calls itself a replica, but its data is still current.
    const isHandingOver = info.get('master_failover_state') === 'failover-in-progress';
    if (this.isInCluster || isHandingOver || info.get('role') !== 'slave') return info;
    const master = `${info.get('master_host')}:${info.get('master_port')}`;
    throw new CommandError(
      `${this.source.name} is a replica of ${master}: import from its master. If it has switched ` +
        'to the cluster, there is nothing left to import',
    );
  }

  /** Runs a command that must succeed. */
  async must(database: number, words: readonly Word[]): Promise<Reply> {
    const [reply] = await this.ask(database, [words]);
    if (reply instanceof Error) throw refusal(reply);
    return reply!;
  }

  /**
   * Returns a reply for each command. Error replies are Error objects. Throws CommandError if the
   * source refuses the login, or was never reached.
   */
  async ask(database: number, commands: readonly (readonly Word[])[]): Promise<Reply[]> {
    for (;;) {
      if (this.isClosed) throw new Error(`the connection to ${this.source.name} is closed`);
      this.session ??= this.connect();
      const connection = this.session;
      try {
        const session = await connection;
        // Pipeline SELECT with the commands, so that a concurrent call can't switch databases
        // between.
        const [selected, ...replies] = await Promise.all(
          [['SELECT', String(database)], ...commands].map((words) =>
            session.ask(words, answerMs).catch(asReply),
          ),
        );
        if (selected instanceof Error) throw selected;
        this.hasAnswered = true;
        const busy = replies.find(
          (reply) => reply instanceof Error && transient.test(reply.message),
        );
        if (busy === undefined) return replies;
        throw busy;
      } catch (error) {
        const message = aboutSource((error as Error).message);
        if (error instanceof ErrorReply && !transient.test(message)) throw refusal(error);
        if (this.isClosed) throw error;
        if (!this.hasAnswered) {
          throw new CommandError(`couldn't reach ${this.source.name}: ${message}`);
        }
        this.onWarning(`couldn't read from ${this.source.name}: ${message}`);
        if (this.session === connection) this.end();
        await sleep(pauseMs);
      }
    }
  }

  private async connect(): Promise<RespSession> {
    const { address, login } = this.source;
    const session = await RespSession.open(address, login, answerMs);
    if (this.isInCluster) await session.ask(['READONLY'], answerMs);
    return session;
  }

  private end(): void {
    this.session?.then(
      (session) => session.close(),
      () => {},
    );
    this.session = null;
    this.hasBless = null;
  }

  close(): void {
    this.isClosed = true;
    this.end();
  }
}

/** Runs SCAN through `ask`, and yields the names of the matching keys one page at a time. */
export async function* scan(
  ask: (words: readonly string[]) => Promise<Reply>,
  match: string | null,
): AsyncGenerator<string[], void, void> {
  const options = ['COUNT', String(pageKeys), ...(match === null ? [] : ['MATCH', match])];
  let cursor = '0';
  do {
    const [next, keys] = (await ask(['SCAN', cursor, ...options])) as readonly [
      Buffer,
      readonly Buffer[],
    ];
    cursor = String(next);
    yield keys.map((key) => key.toString('latin1'));
  } while (cursor !== '0');
}

/** Returns an error reply as a value, but rethrows a connection error. */
function asReply(error: Error): Error {
  if (error instanceof ErrorReply) return error;
  throw error;
}

/** Returns true for an "unknown command" error, including managed services' variants of it. */
export const isUnknown = ({ message }: Error) =>
  /^ERR (unknown command|unsupported command|command disallowed)/i.test(message);

export const isForbidden = (reply: Reply | undefined): reply is Error =>
  reply instanceof Error && reply.message.startsWith('NOPERM');

/** Converts a flat reply of alternating names and values to a map. */
export function fieldsOf(reply: Reply): ReadonlyMap<string, Reply> {
  const list = reply as readonly Reply[];
  return new Map(list.flatMap((name, at) => (at % 2 === 0 ? [[String(name), list[at + 1]!]] : [])));
}

/**
 * Takes the replies of DUMP, of PTTL as of `nowMs` (or of PEXPIRETIME if that is null), and of
 * BLESS GET if the source knows it.
 */
function stateIn(replies: readonly Reply[], nowMs: number | null, offsets: Offsets): FoundState {
  const [payload, time, flags] = replies;
  for (const reply of replies) {
    if (!(reply instanceof Error) || lacksKey(reply)) continue;
    if (elsewhere.test(reply.message)) return 'elsewhere';
    throw refusal(reply);
  }
  // The key may have expired between the commands.
  if (payload === null || time === '-2' || lacksKey(flags)) return null;
  const text = time as string;
  const due = text === '-1' ? '0' : nowMs === null ? text : String(nowMs + Number(text));
  const state = { payload: payload as Buffer, due, offsets };
  return flags === undefined ? state : { ...state, isBlessed: showsBlessing(flags) };
}

/** The ACL rules that an import may need at the source (docs/operate/migration.md). */
const neededRights =
  '~* &* +psync +replconf +select +dump +pexpiretime +pttl +scan +command +function +info ' +
  '+acl|list +config|get +config|set +failover +client|pause +cluster|nodes +readonly ' +
  '+psubscribe +ping';

/** Appends the required ACL rules to a NOPERM error message. */
export function withRights(message: string): string {
  if (!/^NOPERM/.test(message)) return message;
  // Older servers would reject a rule about BLESS.
  const rules = message.includes("'bless|get'") ? '+bless|get' : neededRights;
  return `${message}; the user needs ${rules}`;
}

function refusal({ message }: Error): CommandError {
  return new CommandError(`the source refused a read: ${withRights(message)}`);
}
