/**
 * Recovers the job of a pop that timed out while its outcome was unknown. The only copy of that job
 * may be the reply that the cluster has stored under the pop's number. The job is put back if
 * possible, and otherwise handed to the next call that asks for it. A job that was moved to another
 * list isn't lost, so it stays there.
 */
import { isDeepStrictEqual } from 'node:util';
import { codeOf } from '../driver/driver.js';
import type { BlockTime } from './block-time.js';
import type { CommandArguments, DecodeOptions } from './connection.js';
import { Operation, type Send, type SubmitStep } from './operation.js';
import { isPermissionDenied, reasonText, shownName } from './outcome.js';
import { dropHandledEntries } from './pending-entries.js';
import {
  exactReading,
  hasJobs,
  type JobCommand,
  parseJobCommand,
  rereadsPending,
  signatureOf,
} from './taken-jobs.js';
import type { Attempt } from './write-session.js';

/** Maximum number of replies that wait for a call. Beyond it, the oldest is reported as lost. */
const undeliveredMax = 1024;

/** A command with which a worker takes a job from a queue, such as BLPOP or XREADGROUP. */
export interface Pop {
  readonly name: string;
  readonly args: CommandArguments;
  readonly database: number;
  readonly reading: DecodeOptions;
  readonly blockTime: BlockTime | null;
}

/** A stored reply, both as bytes and in the form that its caller expects. */
interface Found {
  readonly exact: unknown;
  readonly reply: unknown;
}

/** A reply that waits for a call. `nth` is its pop's position among the client's pops. */
interface Kept {
  readonly pop: Pop;
  readonly nth: number;
  readonly reply: unknown;
}

export class JobRecovery {
  /** The replies are in the order of their pops. */
  private undelivered: Kept[] = [];
  private pops = 0;

  /**
   * Returns the callbacks for a pop's operation. `send` delivers a job that was kept from an
   * earlier pop, if there is one, instead of sending this pop. `asksFirst` is true in that case,
   * because the job may have to be checked with the node first. `onAbandoned` recovers this pop's
   * own job after a timeout.
   */
  protect(pop: Pop, send: Send): Pick<Operation, 'send' | 'onAbandoned' | 'asksFirst'> {
    const nth = ++this.pops;
    let wasSent = false;
    let isAbandoned = false;
    // A pop that has been sent before may have taken a job of its own.
    const findKept = () => (wasSent ? undefined : this.findUndelivered(pop));
    const sendOrDeliver: Send = (connection, attempt) => {
      const kept = findKept();
      if (kept === undefined) {
        wasSent = true;
        this.forgetRereadBy(pop);
        return send(connection, attempt);
      }
      return dropHandledEntries(connection, pop.args, kept.reply).then((reply) => {
        // The call timed out during the check, so the reply stays for the next one.
        if (isAbandoned) return null;
        this.undelivered = this.undelivered.filter((each) => each !== kept);
        return reply ?? sendOrDeliver(connection, attempt);
      });
    };
    return {
      send: sendOrDeliver,
      asksFirst: () => findKept() !== undefined,
      onAbandoned: (attempt, submit) => {
        isAbandoned = true;
        if (wasSent) this.recover(pop, nth, attempt, submit);
      },
    };
  }

  close(reason: Error): void {
    for (const { pop } of this.undelivered.splice(0)) warnOfLoss(pop, reason);
  }

  /** The steps are chained with callbacks, so that no later command is sent between them. */
  private recover(pop: Pop, nth: number, abandoned: Attempt, submit: SubmitStep): void {
    const command = parseJobCommand(pop.name, pop.args);
    if (command === null) return;
    const putBack = ({ exact, reply }: Found) => {
      const keep = () => this.keep({ pop, nth, reply });
      if (command.undo === 'leave') return;
      if (command.undo === 'deliver') return keep();
      const undo = command.undo(exact as never);
      const send: Send = (connection, attempt) => connection.send([...attempt, ...undo]);
      const failed = (error: unknown) => (isDefinite(error) ? keep() : warnOfLoss(pop, error));
      submit(newStep(pop, undo, send, () => {}, failed));
    };
    const lookup = newStep(
      pop,
      command.noOp,
      lookUp(pop, command),
      (found) => found !== null && putBack(found as Found),
      (error) => isDefinite(error) || warnOfLoss(pop, error),
    );
    lookup.attempt = abandoned;
    lookup.mayHaveExecuted = true;
    submit(lookup);
  }

  private keep(kept: Kept): void {
    this.undelivered = [...this.undelivered, kept].sort((one, other) => one.nth - other.nth);
    if (this.undelivered.length <= undeliveredMax) return;
    warnOfLoss(this.undelivered.shift()!.pop, 'no later call asked for it');
  }

  private findUndelivered({ name, args, database, reading }: Pop): Kept | undefined {
    return this.undelivered.find(
      ({ pop }) =>
        pop.database === database &&
        signatureOf(pop.name, pop.args) === signatureOf(name, args) &&
        isDeepStrictEqual(pop.reading, reading),
    );
  }

  /** Drops kept XREADGROUP replies whose pending entries this command will read again anyway. */
  private forgetRereadBy({ args, database }: Pop): void {
    if (this.undelivered.length === 0) return;
    this.undelivered = this.undelivered.filter(
      ({ pop }) => pop.database !== database || !rereadsPending(args, pop.args),
    );
  }
}

/** Builds the step that fetches a pop's stored reply. Its result is null if there is no job. */
function lookUp({ args, blockTime, reading }: Pop, { noOp }: JobCommand): Send {
  return async (connection, attempt): Promise<Found | null> => {
    const ask = (decoding: DecodeOptions) =>
      connection.send([...attempt, ...noOp], decoding).catch((error: unknown) => {
        if (!isPermissionDenied(error)) throw error;
        // The user may be allowed to run nothing but the pop itself.
        return connection.send([...attempt, ...(blockTime?.command ?? args)], decoding);
      });
    const exact = await ask(exactReading);
    return hasJobs(exact) ? { exact, reply: await ask(reading) } : null;
  };
}

function newStep(
  { database }: Pop,
  args: CommandArguments,
  send: Send,
  resolve: (answer: unknown) => void,
  reject: (error: unknown) => void,
): Operation {
  const kind = {
    name: String(args[0]).toLowerCase(),
    resend: 'numbered',
    mayBlock: false,
  } as const;
  return new Operation(kind, database, Number.POSITIVE_INFINITY, send, resolve, reject, [args]);
}

/**
 * Returns true if a node has replied that the command failed, so that it had no effect. The error
 * `DONE` instead means that the command ran, but its reply was too large to store.
 */
function isDefinite(error: unknown): boolean {
  return ![null, 'DONE'].includes(codeOf(error));
}

function warnOfLoss({ name, args }: Pop, reason: unknown): void {
  const command = [shownName(name), ...args.slice(1)].join(' ');
  process.emitWarning(
    `${command} timed out and may have taken a job that could not be recovered: check the queue`,
    { code: 'TGCACHE_UNRECOVERED_JOB', detail: reasonText(reason) },
  );
}
