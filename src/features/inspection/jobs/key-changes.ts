/**
 * Applies a job's action to a batch of keys, provided that none of them has changed since the scan
 * saw it. This is optimistic locking: a transaction watches the keys' versions, as with WATCH. So
 * other clients' changes aren't overwritten, even when an attempt with an unknown outcome is
 * retried.
 */
import { assert } from '../../../errors.js';
import type { Reply } from '../../../resp/reply.js';
import type { Client } from '../../../server/clients/client.js';
import { slotOf } from '../../../statemachine/api/slots.js';

type Word = string | Uint8Array;

/** Runs a job's commands as an ordinary client, with its user's permissions. */
export interface Worker {
  readonly client: Client;
  ask(...words: readonly Word[]): Promise<Reply>;
}

export interface SeenKey {
  readonly key: Uint8Array;
  readonly version: number;
}

export function byHashSlot(keys: readonly SeenKey[]): Iterable<readonly SeenKey[]> {
  const groups = new Map<number, SeenKey[]>();
  for (const seen of keys) {
    const slot = slotOf(seen.key, 0, seen.key.length);
    if (!groups.has(slot)) groups.set(slot, []);
    groups.get(slot)!.push(seen);
  }
  return groups.values();
}

export type JobAction = 'delete' | 'expire' | 'persist';

/** The Redis command for each action. */
export const commandOf: Readonly<Record<JobAction, string>> = {
  delete: 'del',
  expire: 'pexpire',
  persist: 'persist',
};

/** Returns the commands to run. Each replies with the number of keys that it has changed. */
function commandsFor(
  keys: readonly SeenKey[],
  action: JobAction,
  ttlMs: number | null,
): readonly (readonly Word[])[] {
  const name = commandOf[action];
  if (action === 'delete') return [[name, ...keys.map(({ key }) => key)]];
  const life = ttlMs === null ? [] : [String(ttlMs)];
  return keys.map(({ key }) => [name, key, ...life]);
}

export type Ending =
  /** `changed` is the number of changed keys; the others needed no change. */
  | { readonly kind: 'done'; readonly changed: number }
  /** A key has changed since it was seen, so nothing was done. */
  | { readonly kind: 'outdated' }
  /** There is no leader or the cluster is overloaded, so nothing was done. */
  | { readonly kind: 'later' }
  /** The leader was lost, so the transaction may or may not have taken effect. */
  | { readonly kind: 'not-known' }
  | { readonly kind: 'refused'; readonly why: string };

const transactionRefused = /^EXECABORT Transaction discarded because of: /;
const notNow = /^(TRYAGAIN|CLUSTERDOWN|LOADING|MOVED|MASTERDOWN) /;

function endingOf(error: Error): Ending {
  const message = error.message.replace(transactionRefused, '');
  if (message.startsWith('UNCERTAIN ')) return { kind: 'not-known' };
  return notNow.test(message) ? { kind: 'later' } : { kind: 'refused', why: message };
}

export async function changeKeys(
  worker: Worker,
  keys: readonly SeenKey[],
  action: JobAction,
  ttlMs: number | null,
): Promise<Ending> {
  // If MULTI is refused, the commands after it would run without a transaction.
  const begun = await worker.ask('MULTI');
  if (begun instanceof Error) return endingOf(begun);
  for (const { key, version } of keys) worker.client.session.watch(key, version);
  const queued = commandsFor(keys, action, ttlMs).map((command) => worker.ask(...command));
  const answer = await worker.ask('EXEC');
  if (answer instanceof Error) {
    // The error of the command that could not be queued explains more than the EXECABORT that it
    // caused.
    const why = (await Promise.all(queued)).find((reply) => reply instanceof Error);
    return endingOf(answer.message.startsWith('EXECABORT ') && why ? why : answer);
  }
  if (answer === null) return { kind: 'outdated' };
  assert(Array.isArray(answer), 'EXEC answers with an array');
  const failed = answer.find((reply) => reply instanceof Error);
  if (failed !== undefined) return endingOf(failed);
  return { kind: 'done', changed: answer.reduce((sum: number, each) => sum + Number(each), 0) };
}
