/**
 * Decides whether each queue is healthy, growing or stuck, by combining this node's measurements
 * with the blocked clients on all nodes. The Queues page and the metrics both use the result.
 */
import type { RpcResults } from '../../../group/peer-rpc.js';
import type { Server } from '../../../server/server.js';
import type { Exchange } from '../../http/exchange.js';
import { parseWaitedKeys } from '../../waiting/waited-keys.js';
import type { GroupRow, QueueRow, QueueState, QueueTrend } from '../shapes/queues.js';
import { type Backlog, fewJobs } from './backlog.js';
import { encodeName, QueueRights } from './queue-names.js';
import type { QueueWatch, WatchedGroup, WatchedQueue } from './queue-watch.js';

/** A node that hangs must not delay a scrape for long. */
const askMsMax = 500;

/** The clients that wait at all nodes. */
class Waiters {
  /** The IDs of the nodes that didn't answer. */
  readonly silent: string[] = [];
  private readonly keys = new Map<string, number>();
  private readonly groups = new Map<string, number>();
  /**
   * The keys for which a node reported blocked clients, but not their consumer groups. That happens
   * if there are too many groups.
   */
  private readonly ungrouped = new Set<string>();
  /** False if a node has too many keys to report all. */
  private isComplete = true;

  constructor({ group }: Server, queueWatch: QueueWatch, answers: RpcResults<'waited-keys'>) {
    const add = (counts: Map<string, number>, name: string, more: number) =>
      counts.set(name, (counts.get(name) ?? 0) + more);
    for (const { id } of group.nodes()) {
      const report = parseWaitedKeys(answers.get(id));
      if (report === null) this.silent.push(id);
      else if (report.total > report.keys.length) this.isComplete = false;
      for (const { db, key, clients, groups } of report?.keys ?? []) {
        // A queue without jobs has no key, so only its workers show that it exists.
        queueWatch.watch(db, key);
        add(this.keys, `${db} ${key}`, clients);
        if (groups === undefined) this.ungrouped.add(`${db} ${key}`);
        for (const [name, count] of groups ?? []) add(this.groups, groupId(db, key, name), count);
      }
    }
  }

  forKey({ db, key }: WatchedQueue): number {
    return this.keys.get(`${db} ${key}`) ?? 0;
  }

  inGroup({ db, key }: WatchedQueue, name: string): number {
    return this.groups.size === 0 ? 0 : (this.groups.get(groupId(db, key, name)) ?? 0);
  }

  /** Returns true if the groups of all clients that wait for this key are known. */
  knowsGroups({ db, key }: WatchedQueue): boolean {
    return this.isComplete && !this.ungrouped.has(`${db} ${key}`);
  }
}

const groupId = (db: number, key: string, name: string) => `${db} ${key.length} ${key}${name}`;

/** A queue or group with its state. */
export interface Judged {
  readonly backlog: Backlog;
  readonly state: QueueState;
  /** How long it has been stuck, or null if it isn't. */
  readonly stuckMs: number | null;
  /** The number of clients that are blocked on it, across all nodes. */
  readonly waiting: number;
}

export interface JudgedGroup extends Judged {
  readonly watched: WatchedGroup;
  /** The time since any consumer's last command, or null if that isn't known. */
  readonly seenMs: number | null;
}

export interface JudgedQueue extends Judged {
  readonly watched: WatchedQueue;
  /** Those in the worst state come first. */
  readonly groups: readonly JudgedGroup[];
}

const ranks: Readonly<Record<QueueState, number>> = { stuck: 2, grows: 1, ok: 0 };
const rankOf = ({ state, groups }: Judged & Partial<JudgedQueue>) =>
  Math.max(ranks[state], ranks[groups?.[0]?.state ?? 'ok']);
const worstFirst = (one: Judged, other: Judged) =>
  rankOf(other) - rankOf(one) || other.backlog.jobs - one.backlog.jobs;

class Judge {
  /** The current time by this node's monotonic clock, which backlog measurements use too. */
  private readonly nowMs: number;
  private readonly clockMs: number;
  private readonly stuckAfterMs: number;

  constructor(
    { clock, group, settings }: Server,
    private readonly waiters: Waiters,
  ) {
    this.nowMs = clock.monotonicMs();
    this.clockMs = group.clockMs;
    this.stuckAfterMs = Number(settings.redisValue('queue-stuck-ms'));
  }

  queue(watched: WatchedQueue): JudgedQueue {
    const { backlog, type, role, hasTtl, isCopy } = watched;
    const waiting = this.waiters.forKey(watched);
    const groups = [...(watched.groups?.values() ?? [])].map((each) => this.group(watched, each));
    groups.sort(worstFirst);
    // A short list with a TTL probably isn't a job queue, but holds a reply for a client that has
    // since left. A destination only holds jobs that are being worked on. Neither needs a worker.
    const needsWorker = backlog.jobs >= (hasTtl ? fewJobs : 1) && role !== 'destination';
    const quietMs = needsWorker && waiting === 0 ? backlog.quietMs : null;
    const { state, stuckMs } = this.stateOf(backlog, quietMs, type !== 'stream' && !isCopy);
    return { watched, backlog, waiting, groups, state, stuckMs };
  }

  private group(queue: WatchedQueue, watched: WatchedGroup): JudgedGroup {
    const { backlog, progress } = watched;
    const waiting = this.waiters.inGroup(queue, progress.name);
    const seenMs = progress.seenMs ? Math.max(0, Math.round(this.clockMs - progress.seenMs)) : null;
    // An undelivered entry shows that no worker is blocked or polling, since it would have received
    // the entry. If entries are only pending, we need complete information about the workers.
    const isKnown = this.waiters.knowsGroups(queue) && progress.seenMs !== null;
    const needsWorker = progress.hasUndelivered || (progress.pending > 0 && isKnown);
    const unseenMs = (seenMs ?? Number.POSITIVE_INFINITY) - (this.nowMs - backlog.measuredMs);
    const quietMs = Math.min(backlog.quietMs, unseenMs);
    const isLeft = needsWorker && waiting === 0;
    const { state, stuckMs } = this.stateOf(backlog, isLeft ? quietMs : null, !queue.isCopy);
    return { watched, backlog, waiting, seenMs, state, stuckMs };
  }

  /**
   * `quietMs` is how long jobs have had no worker, or null. If `isJudged` is false, the state is
   * always `ok`. That applies to a stream, whose consumer groups are judged instead, and to a queue
   * with `isCopy`.
   */
  private stateOf(backlog: Backlog, quietMs: number | null, isJudged: boolean) {
    if (isJudged && quietMs !== null && quietMs >= this.stuckAfterMs) {
      return { state: 'stuck', stuckMs: Math.round(quietMs) } as const;
    }
    return { state: isJudged && backlog.isGrowing ? 'grows' : 'ok', stuckMs: null } as const;
  }
}

export interface QueueReport {
  /** All queues, also those that the user may not read. */
  readonly all: readonly JudgedQueue[];
  /** The queues in the worst state that the user may read, with the groups in the worst state. */
  readonly rows: readonly QueueRow[];
  /** The number of queues that the user may read. */
  readonly readable: number;
  readonly silent: readonly string[];
}

export const noQueues: QueueReport = { all: [], rows: [], readable: 0, silent: [] };

export interface QueueParts {
  readonly queueWatch: QueueWatch;
}

/** Returns all queues with their states, the worst first. */
export async function judgeQueues(server: Server, queueWatch: QueueWatch) {
  const answers = await server.clusterRpc.callAll('waited-keys', null, askMsMax);
  const waiters = new Waiters(server, queueWatch, answers);
  const judge = new Judge(server, waiters);
  const all = [...queueWatch.all].map((queue) => judge.queue(queue)).sort(worstFirst);
  return { all, silent: waiters.silent };
}

/** Returns rows for at most `most` queues, and as many groups. */
export async function reportQueues(
  exchange: Exchange<QueueParts>,
  most: number,
): Promise<QueueReport> {
  const { server, parts } = exchange;
  const { all, silent } = await judgeQueues(server, parts.queueWatch);
  const rights = new QueueRights(exchange.caller.client, exchange.server);
  const readable = all.filter(({ watched }) => rights.maySee(watched.key));
  const shown = readable.slice(0, most);
  const visible = shown.flatMap(({ watched, groups }) =>
    groups.length > 0 && rights.maySeeGroups(watched.key) ? groups : [],
  );
  const shownGroups = new Set(visible.sort(worstFirst).slice(0, most));
  const nowMs = server.clock.wallMs();
  const rows = shown.map((queue) => queueRow(queue, shownGroups, nowMs));
  return { all, rows, readable: readable.length, silent };
}

function trendOf({ backlog, state, stuckMs, waiting }: Judged): QueueTrend {
  return { state, stuckMs, waiting, history: backlog.history, change: backlog.change };
}

function queueRow(queue: JudgedQueue, shown: ReadonlySet<JudgedGroup>, nowMs: number): QueueRow {
  const { key, db, type, backlog, oldestMs, returned, groupCount } = queue.watched;
  const groups = queue.groups.filter((group) => shown.has(group)).map(groupRow);
  return {
    key: encodeName(key),
    db,
    type,
    length: backlog.jobs,
    ...trendOf(queue),
    oldestMs: oldestMs === null ? null : Math.max(0, Math.round(nowMs - oldestMs)),
    returned,
    groups,
    moreGroups: Math.max(0, groupCount - groups.length),
  };
}

function groupRow(group: JudgedGroup): GroupRow {
  const { name, lag, pending, consumers } = group.watched.progress;
  const { seenMs } = group;
  return { name: encodeName(name), lag, pending, consumers, seenMs, ...trendOf(group) };
}

/** Returns the number of queues and groups in this state. */
export function countInState({ all }: Pick<QueueReport, 'all'>, state: QueueState): number {
  let count = 0;
  for (const queue of all) {
    if (queue.state === state) count++;
    for (const group of queue.groups) if (group.state === state) count++;
  }
  return count;
}
