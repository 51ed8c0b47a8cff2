/**
 * Feeds a live export: it reads a snapshot of a running cluster's keys, and then polls TGCACHE
 * EDITS for every change, on behalf of followers that speak PSYNC. If its node fails, it resumes
 * from the same position on another node.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { errorForPeople, isUserRefused } from '../../admin/client/refusals.js';
import { RespSession } from '../../admin/client/resp-session.js';
import { followersFirst, rankedNodes } from '../../admin/client/status.js';
import { CommandError } from '../../admin/command-error.js';
import { limits } from '../../limits.js';
import type { Word } from '../../resp/words.js';
import type { ChangeSink, KeysAndChanges, SaveCopy } from '../psync/keys-and-changes.js';
import type { TargetName } from '../rdb/targets.js';
import { type ExportOptions, exportRdb } from './cluster-rdb.js';
import { type Edit, type EditBatch, readBatch, SentStates } from './edit-batch.js';
import { lostKeysText } from './left-out.js';
import { TargetCommands } from './target-commands.js';

/** The reply timeout is long, because a reply may contain a value of hundreds of megabytes. */
const answerMs = 120_000;
const connectMs = 30_000;
/** The polling interval once there are no more changes to read. */
const idleMs = 50;
/** The polling interval while something is waiting for the changes to catch up. */
const checkMs = 5;
const retryMs = 200;
/** Shorter outages aren't reported, because another node normally takes over within this time. */
const quietMs = 5000;
const functionsEveryMs = 2000;

export interface ChangesOptions extends Omit<ExportOptions, 'target'> {
  /**
   * The format to send keys in. If null, it is chosen from what the followers say they can read.
   */
  readonly target: TargetName | null;
}

/**
 * Changes that are held back while a snapshot is being read, until its log index shows which of
 * them it already contains.
 */
interface Held {
  edits: Edit[];
  bytes: number;
  /** Why the snapshot can no longer be matched to a position in the stream of changes, or null. */
  failure: string | null;
}

interface Opened {
  readonly session: RespSession;
  readonly functions: Buffer;
  readonly batch: EditBatch;
}

export class ClusterChanges implements KeysAndChanges {
  private sink: ChangeSink | null = null;
  /** Null until admit() is called. */
  private commands: TargetCommands | null = null;
  /** Where the last batch ended. Null before the first batch and after changes were lost. */
  private last: Pick<EditBatch, 'position' | 'index'> | null = null;
  private sent = new SentStates();
  private held: Held | null = null;
  /** The FUNCTION DUMP that the followers have. Null if it must be sent again. */
  private functions: Buffer | null = null;
  private functionsReadAtMs = 0;
  /** Every change that was acknowledged before this time was written to the sink. */
  private provenAtMs = Number.NEGATIVE_INFINITY;
  /** Polling speeds up until `provenAtMs` reaches this time, because `caughtUp` is waiting. */
  private wantedAtMs = Number.NEGATIVE_INFINITY;
  private isClosed = false;

  constructor(private readonly options: ChangesOptions) {}

  /** Throws CommandError if the followers lack keys. */
  checkLosses(): void {
    this.commands?.ledger.check('the server is missing data that could not be sent:');
  }

  /** Throws CommandError if the changes cannot be read, for example for lack of a permission. */
  async check(): Promise<void> {
    const { session } = await this.open('$').catch(({ message }: Error) => {
      throw new CommandError(`the changes cannot be read: ${errorForPeople(message)}`);
    });
    session.close();
  }

  /** Chooses the format to send keys in. */
  admit(reads: readonly TargetName[]): void {
    const before = this.commands?.target;
    const [first = before ?? 'redis7.0'] = reads;
    // All servers read what is written for Redis 7.0.
    const target =
      this.options.target ?? (reads.every((each) => each === first) ? first : 'redis7.0');
    if (target === before) return;
    this.commands = new TargetCommands(target, this.options.operator.say);
    if (before !== undefined) this.restart(`keys are now being sent in the format for ${target}`);
  }

  async follow(sink: ChangeSink): Promise<void> {
    const { session, batch, functions } = await this.open('$');
    this.sink = sink;
    this.functions = functions;
    this.last = batch;
    void this.run(session);
  }

  /** Implements KeysAndChanges.copy(), by holding back the changes while it reads a snapshot. */
  async copy(save: SaveCopy, onAligned: () => void): Promise<void> {
    while (this.held !== null) await sleep(checkMs);
    const held: Held = { edits: [], bytes: 0, failure: null };
    const { target, ledger } = this.commands!;
    this.held = held;
    // A snapshot is read to the end even after `held.failure` is set, but it won't be used. So
    // don't record the keys that it skips as losses. After SWAPDB, for example, they would be
    // listed under the wrong database.
    const lose: typeof ledger.lose = (...loss) => {
      if (held.failure === null) ledger.lose(...loss);
    };
    try {
      const { index, indexes } = await exportRdb({ ...this.options, target }, { lose }, save);
      // Tell the operator about the search indexes, but don't record them as losses. That would
      // block the switch to the target server, where they can't be created while it is a replica.
      for (const line of indexes) this.options.operator.say(line);
      while ((this.last?.index ?? -1) < index && held.failure === null) await sleep(checkMs);
      if (held.failure !== null) throw new Error(held.failure);
      this.write(held.edits.filter((edit) => edit.index <= index));
      onAligned();
      held.edits = held.edits.filter((edit) => edit.index > index);
      this.functions = null;
    } finally {
      this.write(held.edits);
      this.held = null;
    }
  }

  async caughtUp(): Promise<string | null> {
    await this.proven();
    // We also have to wait for the keys that get another try.
    if (this.commands!.checkLeftOut()) await this.proven();
    if (this.isClosed) return 'the export has ended';
    const { ledger } = this.commands!;
    return ledger.isEmpty ? null : [lostKeysText(ledger), ...ledger.advice()].join('. ');
  }

  private async proven(): Promise<void> {
    const sinceMs = performance.now();
    this.wantedAtMs = sinceMs;
    while (this.provenAtMs < sinceMs && !this.isClosed) await sleep(checkMs);
  }

  close(): void {
    this.isClosed = true;
    if (this.held !== null) this.held.failure = 'the export has ended';
  }

  private restart(why: string): void {
    const { held } = this;
    if (held !== null) [held.edits, held.failure] = [[], why];
    this.commands!.forgetLosses();
    this.sink?.restart();
  }

  /**
   * Connects to a node that still has the changes after `position`, and reads the first batch. The
   * position `$` means now.
   */
  private async open(position: string): Promise<Opened> {
    const { addresses, ...login } = this.options.nodes.find();
    let failure: Error = new Error('no node responded');
    for (const address of await rankedNodes(addresses, login, followersFirst)) {
      let session: RespSession | null = null;
      try {
        session = await RespSession.open(address, login, connectMs);
        const functions = await readFunctions(session);
        return { session, functions, batch: await read(session, position, []) };
      } catch (error) {
        // Prefer to report that changes were lost, rather than that a later node is down.
        if (!isLost(failure) || isUserRefused(error as Error)) failure = error as Error;
        session?.close();
        if (isUserRefused(failure)) break;
      }
    }
    throw failure;
  }

  private async run(first: RespSession): Promise<void> {
    for (let session: RespSession | null = first; session !== null; session = await this.reopen()) {
      // Ignore the error. Reconnecting will show whether the stream can be resumed.
      await this.readAll(session).catch(() => {});
      session.close();
    }
  }

  private async reopen(): Promise<RespSession | null> {
    const { say } = this.options.operator;
    const sinceMs = performance.now();
    for (let isReported = false; !this.isClosed; ) {
      try {
        const { session, batch } = await this.open(this.last?.position ?? '$');
        if (this.last === null) {
          this.sent = new SentStates();
          this.restart('changes were lost in the meantime, or databases were swapped');
        }
        this.take(batch);
        if (isReported) say('Reconnected to the cluster');
        return session;
      } catch (error) {
        if (isLost(error as Error)) this.last = null;
        else if (!isReported && performance.now() - sinceMs > quietMs) {
          say(`Can't read from the cluster: ${errorForPeople((error as Error).message)}; retrying`);
          isReported = true;
        }
        await sleep(retryMs);
      }
    }
    return null;
  }

  private async readAll(session: RespSession): Promise<void> {
    while (!this.isClosed) {
      const sentAtMs = performance.now();
      // Don't request keys while changes are held back, because the replies wouldn't be processed
      // yet and the same keys would be requested repeatedly.
      const wanted =
        this.held === null ? this.commands!.wanted.slice(0, limits.editsAtOnceMax) : [];
      const words = wanted.flatMap(([database, key]) => [String(database), key]);
      const batch = await read(session, this.last!.position, words);
      this.take(batch);
      const isWanted = () => this.provenAtMs < this.wantedAtMs;
      const hasFunctions = isWanted() || sentAtMs - this.functionsReadAtMs > functionsEveryMs;
      if (hasFunctions) await this.writeFunctions(session);
      const hasAll = this.held === null && this.commands!.wanted.length === 0;
      if (batch.isComplete && hasAll && hasFunctions) this.provenAtMs = sentAtMs;
      if (batch.isComplete) await sleep(isWanted() && this.held === null ? checkMs : idleMs);
    }
  }

  private take(batch: EditBatch): void {
    const { held } = this;
    const edits = this.sent.newIn(batch);
    this.last = { position: batch.position, index: batch.index };
    if (held === null || held.failure !== null) return this.write(edits);
    for (const edit of edits) {
      held.edits.push(edit);
      held.bytes += editBytes + bytesOf([edit.key, edit.value]);
    }
    if (held.bytes <= this.sink!.bytesMax) return;
    held.failure = 'the backlog overflowed in the meantime: raise --backlog';
    this.write(held.edits.splice(0));
  }

  private write(edits: readonly Edit[]): void {
    const commands = this.commands!;
    this.sink!.write(edits.map((edit) => [edit.database, commands.commandsFor(edit)]));
  }

  /**
   * Sends the functions if they have changed. TGCACHE EDITS doesn't report them, so they are
   * polled.
   */
  private async writeFunctions(session: RespSession): Promise<void> {
    const functions = await readFunctions(session);
    this.functionsReadAtMs = performance.now();
    if (this.functions?.equals(functions)) return;
    this.functions = functions;
    this.sink!.write([[0, [['FUNCTION', 'RESTORE', functions, 'FLUSH']]]]);
  }
}

/** The approximate memory overhead of a held change, on top of its key and value. */
const editBytes = 200;

function bytesOf(reply: unknown): number {
  if (Array.isArray(reply)) return reply.reduce((sum: number, each) => sum + bytesOf(each), 0);
  return Buffer.isBuffer(reply) ? reply.length : 0;
}

const isLost = ({ message }: Error) => message.startsWith('TOOOLD ');

async function read(session: RespSession, position: string, wanted: readonly Word[]) {
  return readBatch(await session.ask(['TGCACHE', 'EDITS', position, ...wanted], answerMs));
}

async function readFunctions(session: RespSession): Promise<Buffer> {
  return (await session.ask(['FUNCTION', 'DUMP'], answerMs)) as Buffer;
}
