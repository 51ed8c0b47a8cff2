/**
 * Sends MULTI, the commands and EXEC as one operation, which is executed as a whole or not at all.
 */
import { firstKeyIn } from '../shards/command-keys.js';
import type { CommandArguments, Connection, DecodeOptions } from './connection.js';
import type { Send } from './operation.js';
import { isRejectedBeforeLookup, movedIn, outcomeOf, UncertainError } from './outcome.js';

export interface TransactionParts {
  readonly commands: readonly CommandArguments[];
  readonly reading: DecodeOptions;
  /**
   * False if a command, such as PUBLISH, can't be deduplicated with `TGCACHE ONCE`. The transaction
   * is then not resent once it may have been executed.
   */
  readonly mayRepeat: boolean;
  /** The connection on which keys are watched for it, or null if there are none. */
  readonly watchedOn: Connection | null;
  /** Creates node-redis's `WatchError`, which tells the caller that the transaction was aborted. */
  readonly watchError: (text?: string) => Error;
}

/** Returns the function that sends the transaction, which is called again for each retry. */
export function transaction(parts: TransactionParts): Send {
  const { mayRepeat, watchedOn, watchError } = parts;
  /** True after the first attempt. EXEC ends all watches, even if it is refused. */
  let wasSent = false;
  let mayHaveExecuted = false;
  return async (connection, attempt) => {
    if (connection.refusesMulti !== null) await connection.tryMulti();
    if (connection !== watchedOn && !wasSent) watchedOn?.unwatch();
    const isWatched = connection === watchedOn && connection.isWatching && !wasSent;
    // True if the transaction may be sent on this connection.
    const isFree = watchedOn === null ? mayRepeat || !mayHaveExecuted : isWatched;
    if (!isFree) {
      const answer = wasSent ? await earlierAnswer(connection, attempt, parts) : null;
      if (answer !== null) return answer;
      if (watchedOn !== null) throw watchError('The connection changed after WATCH');
      const reason = 'the reply was lost, and some of the commands cannot be resent';
      throw new UncertainError('EXEC', reason, null);
    }
    const wasOpen = mayHaveExecuted;
    wasSent = true;
    mayHaveExecuted = true;
    const { answer, refusal } = await sendAll(connection, attempt, parts);
    if (refusal !== null) {
      mayHaveExecuted = wasOpen;
      // An earlier attempt may have been executed before the cause of this refusal arose, such as a
      // lack of memory or a revoked permission.
      const isAnswer = wasOpen && outcomeOf(refusal) === 'answered';
      const earlier = isAnswer ? await earlierAnswer(connection, attempt, parts) : null;
      if (earlier === null) throw refusal;
      return earlier;
    }
    if (answer === null) throw watchError();
    return answer;
  };
}

/**
 * Returns the reply that is stored for EXEC under this number, or null if EXEC was never executed.
 * In that case, a no-op write uses up the number, so that EXEC can't be executed later.
 */
async function earlierAnswer(
  connection: Connection,
  attempt: CommandArguments,
  { commands, reading }: TransactionParts,
): Promise<unknown> {
  if (attempt.length === 0) return null;
  // The no-op is a GETEX on one of the transaction's keys, which the user may write. If the number
  // was already used, the node returns EXEC's stored array instead. A string or WRONGTYPE comes
  // from GETEX itself.
  const key = firstKeyIn(commands) ?? '';
  try {
    const answer = await connection.send([...attempt, 'GETEX', key], reading);
    return Array.isArray(answer) ? answer : null;
  } catch (error) {
    const { message } = error as Error;
    if (message.startsWith('WRONGTYPE ')) return null;
    // These errors are EXEC's own stored reply, and not a failure of the lookup. DONE means that
    // EXEC was executed, but its reply was too large to store.
    if (/^(DONE|OOM) /.test(message)) throw error;
    if (connection.isLost || outcomeOf(error as Error) !== 'answered') throw error;
    throw new UncertainError('EXEC', message, error);
  }
}

interface Sent {
  readonly answer: unknown;
  /** The reason why nothing was executed, or null if EXEC has answered. */
  readonly refusal: Error | null;
}

async function sendAll(
  connection: Connection,
  attempt: CommandArguments,
  { commands, reading }: TransactionParts,
): Promise<Sent> {
  if (connection.refusesMulti !== null) return { answer: null, refusal: connection.refusesMulti };
  connection.isWatching = false;
  const replies = Promise.allSettled([
    connection.send(['MULTI']),
    ...commands.map((args) => connection.send(args, reading)),
    connection.send([...attempt, 'EXEC']),
  ]);
  if (commands.some(([name]) => /^select$/i.test(String(name)))) connection.forgetDatabase();
  const settled = await replies;
  const answer = settled.at(-1)!;
  if (answer.status === 'fulfilled') return { answer: answer.value, refusal: null };
  // Normally, the first error causes the later ones. MOVED is an exception. A shard queues the
  // command despite that reply, and still handles a numbered EXEC, because it may have stored the
  // reply of an attempt that ran before the slot moved. So prefer any other error.
  const errors = settled.map((each) =>
    each.status === 'rejected' ? (each.reason as Error) : null,
  );
  const isCause = (error: Error | null) =>
    error !== null && !/^(MOVED |EXECABORT .* previous errors)/.test(error.message);
  const first = errors.findIndex(errors.some(isCause) ? isCause : (error) => error !== null);
  const { reason } = settled[first] as PromiseRejectedResult;
  if (connection.isLost) throw reason;
  // If MULTI itself failed, the commands may have run one by one.
  if (first === 0) throw new UncertainError('MULTI', reason.message, reason);
  // In all of these cases, this attempt certainly wasn't executed.
  if (first < settled.length - 1 || isRejectedBeforeLookup(reason) || movedIn(reason) !== null)
    return { answer: null, refusal: reason };
  throw reason;
}
