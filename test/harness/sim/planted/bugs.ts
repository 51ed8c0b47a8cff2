/** All planted bugs by name, the runs that are aimed at each, and the search for one of them. */

import { checkerOf } from '../verdict.js';
import { type AimName, aims } from './aims.js';
import { clockBugs } from './clocks.js';
import { consensusBugs } from './consensus.js';
import { leaseBugs } from './leases.js';
import { linkBugs } from './links.js';
import { operationBugs } from './operations.js';
import { queueBugs } from './queues.js';
import { serverBugs } from './server.js';
import { shardBugs } from './shards.js';
import { stateBugs } from './state.js';

export const bugs = {
  ...consensusBugs,
  ...operationBugs,
  ...leaseBugs,
  ...stateBugs,
  ...serverBugs,
  ...clockBugs,
  ...linkBugs,
  ...queueBugs,
  ...shardBugs,
};

export type BugName = keyof typeof bugs;
export const bugNames = Object.keys(bugs) as BugName[];

/** At least one of four seeds should find each bug. hunt.js measures that. */
export const aimAt: Readonly<Record<BugName, AimName>> = {
  'vote not synced': 'lost leaders',
  'ack before fsync': 'lost leaders',
  'nothing is synced': 'power losses',
  'old-term commit by count': 'lost entries',
  'read without a round': 'a frozen leader',
  'round id reused': 'a frozen leader',
  'truncate on any append': 'broken connections',
  'last term ignored': 'a long old log',
  'snapshot without configuration': 'members',
  'two changes at once': 'members',
  'truncation: still counted as durable': 'a long old log',
  'a wiped member votes': 'lost directories',
  'no check-quorum': 'a deaf leader',
  'term forgotten at a snapshot': 'restarts',
  'waiter by index only': 'a long old log',
  'lease never ends': 'a frozen leader with a lease',
  'new leader does not wait': 'a hidden lease',
  'votes tell nothing of leases': 'a hidden lease',
  'nobody is bound': 'a hidden lease',
  'pending keys ignored': 'a distant holder',
  'commit does not wait for holders': 'a distant holder',
  'lease outlives its term': 'a holder of an old term',
  'deadlines ignored': 'a key that expires at a holder',
  'deadlines by stamps only': 'a key that expires at a holder',
  'lease serves before apply': 'a lagging successor',
  'reply mapping: reversed': 'slow followers',
  'read joins a round already sent': 'a slow follower',
  'pipelined read runs ahead of its session': 'slow followers',
  'cut frame taken as whole': 'slow followers',
  'log clock is the wall clock': 'wrong wall clocks',
  'forwarded write logged twice': 'lost leaders',
  'batch sent again while in doubt': 'broken connections',
  'unknown outcome reported as refused': 'a deaf leader',
  'confirmed read before its index is applied': 'a slow follower',
  'a follower reads without asking': 'a slow follower',
  'no pulse for deadlines': 'lost leaders',
  'older members do not count': 'older nodes',
  'TTL by local clock': 'wrong wall clocks',
  'settings left out of the snapshot': 'restarts',
  'sessions left out of the snapshot': 'restarts',
  'answers to sessions are not kept': 'restarts',
  'eviction order follows local reads': 'eviction',
  'a plain write keeps the reloadable mark': 'reloadable keys',
  'deleted values are freed slowly': 'large values',
  'touch batch not sorted': 'eviction',
  'snapshot view without copies': 'restarts',
  'snapshot said to be of an earlier index': 'restarts',
  'compaction copies only the beginning of a block': 'compaction',
  'compaction rests beside a snapshot': 'compaction',
  'a pass of compaction is left out of the snapshot': 'compaction',
  'deleted keys are not invalidated': 'caches',
  'a snapshot invalidates nothing': 'caches',
  'a node that is cut off invalidates nothing': 'caches of a minority',
  'a read that waited keeps its rights': 'users',
  'a forwarded write keeps its rights': 'users',
  'a login is not confirmed': 'users',
  'a client that has stopped keeps its turn': 'no memory for clients',
  'a closed client keeps its memory': 'no memory for clients',
  'wall clock never corrected': 'any wrong clocks',
  "the leader's own wall clock counts": 'a step of one clock',
  'a correction moves no deadline': 'any wrong clocks',
  'suspended time does not count': 'a suspended machine',
  'the log follows the wall clock': 'any wrong clocks',
  'a leader waits for no clock': 'outages with late nodes',
  'a copy accepts writes': 'links',
  'a source takes slots back without asking': 'shards',
  'changes during a copy are not sent': 'shards',
  'removed items stay in the copy of a tree': 'shards',
  'OK does not wait for other shards': 'shared users',
  'elements are not kept until their clients have them': 'lost workers',
  'elements of lost nodes do not return': 'lost workers',
  'a reset returns a job that was read': 'workers that reset',
  'answers with jobs are discarded like others': 'lost answers',
  'CLIENT KILL does not wait for the leader': 'killed workers',
  'nil if no leader answers': 'hanging followers',
  'nil if the node stops': 'stopping nodes',
  'nil while others are served one after the other': 'a backlog',
  'a pop takes from the key that woke it': 'many workers',
};

/** Runs one seed with the bug. Returns the name of the check that has found it, or null. */
export async function findWith(name: BugName, seed: number): Promise<string | null> {
  const remove = bugs[name]();
  try {
    await aims[aimAt[name]](seed);
    return null;
  } catch (error) {
    if (!isMisplanted(error)) return checkerOf(error);
    throw new Error(`"${name}" no longer fits the code that it breaks`, { cause: error });
  } finally {
    remove();
  }
}

/** A bug that uses a private member which was renamed fails without being found. */
function isMisplanted(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const place = error.stack?.split('\n').find((line) => line.includes(' at ')) ?? '';
  return (error instanceof TypeError && place.includes('planted')) || isMisplanted(error.cause);
}
