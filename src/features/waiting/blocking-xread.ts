/** XREAD with BLOCK. The client waits at its own node, which applies all changes to streams. */

import type { Group } from '../../group/group.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import {
  noLeaderInTime,
  replyNothing,
  type Wait,
  whileWaiting,
} from '../../server/clients/blocked.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandVariant } from '../../server/extension.js';
import { specByName } from '../../statemachine/api/commands.js';
import { slotRefusal } from '../../statemachine/api/shards.js';
import { keyPositions } from '../../statemachine/api/specs.js';
import {
  isFeed,
  type ReadOptions,
  readOptionsIn,
  replyNews,
  startOfRead,
} from '../../statemachine/api/typed-reads.js';
import type { KeyWaits } from './key-waits.js';
import { waitingLimits } from './limits.js';
import type { WaitedKeys } from './waited-keys.js';

/** How often a reader retries while there is no leader. */
const retryMs = 50;

interface XreadParts {
  readonly clock: Clock;
  readonly group: Group;
  readonly keyWaits: KeyWaits;
  readonly waitedKeys: WaitedKeys;
}

export function blockingXread(parts: XreadParts): CommandVariant {
  const spec = specByName('xread')!;
  return {
    of: spec.name,
    // Change feeds aren't real streams, and the `changes` feature handles them.
    applies: (args, isQueued) =>
      !isQueued && waits(args) && !keyPositions(spec, args).some((key) => isFeed(args, key)),
    run(client, args, reply) {
      const options = readOptionsIn(args, 'xread');
      if (typeof options === 'string') return reply.error(options);
      return waitForEntries(parts, client, args.clone(), options);
    },
  };
}

/** Returns true if the client wants to wait for entries. */
function waits(args: Args): boolean {
  for (let at = 1; at < args.count && !args.is(at, 'STREAMS'); at++) {
    if (args.is(at, 'BLOCK')) return true;
  }
  return false;
}

/** Reads streams at this node, which has everything that was acknowledged before the command. */
async function waitForEntries(
  { group, clock, keyWaits, waitedKeys }: XreadParts,
  client: Client,
  args: Args,
  options: ReadOptions,
): Promise<void> {
  const spec = specByName('xread')!;
  const { database } = client;
  const recordOf = (key: number) =>
    group.keyspace().find(args.bytes, args.start(key), args.end(key), database);
  return whileWaiting(client, { clock, ms: options.blockMs ?? 0 }, async (wait) => {
    if (!(await caughtUp({ group, clock }, client, wait))) return;
    const ids = startOfRead(group.keyspace(), recordOf, args, options);
    if (typeof ids === 'string') return client.reply.error(ids);
    // Returns true if it has written a reply: an error, new entries, or nil once the wait `isOver`.
    const replied = (isOver: boolean): boolean => {
      const { reply } = client;
      const keyspace = group.keyspace();
      const denial = client.denied(spec, args) ?? slotRefusal(keyspace, spec, args);
      if (denial !== null) reply.error(denial);
      else if (!keyspace.isReleased && replyNews(keyspace, recordOf, args, options, ids, reply))
        return true;
      else if (isOver) replyNothing(client, wait);
      else {
        // Accessing `client.reply` has begun a reply, and push messages are held back until it
        // ends. We haven't written anything, so end it, or they would be held for the whole wait.
        client.replies.end();
        return false;
      }
      return true;
    };
    const repliedLater = (isOver: boolean): boolean => {
      try {
        return client.hadException || replied(isOver);
      } catch (error) {
        client.fail('the command xread', error);
        return true;
      }
    };
    if (replied(false)) return;
    const keys = keyPositions(spec, args).map((key) => args.view(key));
    const endWait = waitedKeys.begin(client, spec, args);
    await new Promise<void>((resolve) => {
      const stop = keyWaits.add(database, keys, ids, () => {
        if (!wait.isOver && repliedLater(false)) end();
      });
      const end = () => {
        stop();
        resolve();
      };
      wait.onEnd(() => {
        if (!wait.hasFailed(client.reply)) repliedLater(true);
        end();
      });
    });
    endWait();
  });
}

/**
 * Resolves to true once this node has caught up, or to false if the command has been ended instead.
 * It keeps waiting through a leader election, because many libraries stop reading after an error.
 */
async function caughtUp(
  { group, clock }: Pick<XreadParts, 'group' | 'clock'>,
  client: Client,
  wait: Wait,
): Promise<boolean> {
  let untilMs = Number.POSITIVE_INFINITY;
  wait.onEnd(() => {
    // If the client's connection is about to close, as when this node stops, we give up without
    // waiting any longer for a leader.
    untilMs = clock.monotonicMs() + (wait.isCutShort ? 0 : waitingLimits.endedWaitMsMax);
  });
  while (!(await group.catchUp())) {
    if (client.closed || wait.hasFailed(client.reply)) return false;
    if (clock.monotonicMs() >= untilMs) {
      if (client.hasEndedInput || client.isClosingOrClosed) client.finish();
      else client.reply.error(noLeaderInTime);
      return false;
    }
    await new Promise<void>((resolve) => clock.after(retryMs, resolve));
  }
  return true;
}
