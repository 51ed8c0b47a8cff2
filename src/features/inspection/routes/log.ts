/**
 * Shows the Raft log: its newest entries, or the results of a search through the entries that are
 * in memory. The list of the newest entries includes the milestones even if they are much older,
 * because operators need to know about elections and membership changes.
 */

import {
  askLeadersLog,
  type LeadersLog,
  type LogMilestone,
  type LogReport,
} from '../../../group/log-report.js';
import { limits } from '../../../limits.js';
import type { Clock } from '../../../ports.js';
import type { Entry, LogIndex, RaftStatus } from '../../../raft/types.js';
import { Args } from '../../../resp/args.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { busy, HttpError } from '../../http/http-error.js';
import { checkRight } from '../../http/request-checks.js';
import { countParameter, type Route } from '../../http/route.js';
import { inspectionLimits } from '../limits.js';
import {
  CommandSearch,
  isTime,
  type KeyFilter,
  stampOf,
  summaryOfEntry,
  summaryOfMilestone,
} from '../log-entry-summary.js';
import type { LogDisk, LogEntry, LogEntrySummary, LogPage } from '../shapes/log.js';

/** Total time of one search in the log. */
const logSearchMs = 100;
/** Time of one step of a search. */
const logSearchStepMs = 2;

/** The requested entries, including `from` and `to`. */
interface Range {
  readonly from: LogIndex;
  readonly to: LogIndex;
  readonly count: number;
  /** Whether the request contains `after` or `before`. */
  readonly hasBounds: boolean;
}

type Seen = Omit<LogEntry, 'tookMs'>;

interface Look {
  /** The newest entry comes first. */
  readonly entries: readonly Seen[];
  readonly lookedTo: LogIndex;
}

const countDefault = 40;
const kinds = ['commands', 'terms', 'members'] as const;
type Kind = (typeof kinds)[number];

function patternIn({ query }: Exchange, kind: Kind | null): Buffer | null {
  const pattern = query.bytes('match');
  if (pattern === null) return null;
  if (kind !== null && kind !== 'commands') {
    throw new HttpError(400, `match searches for keys, and ${kind} have none`);
  }
  if (pattern.length <= inspectionLimits.logPatternBytesMax) return pattern;
  throw new HttpError(400, `match can have at most ${inspectionLimits.logPatternBytesMax} bytes`);
}

function readableKeys({ caller, server }: Exchange): KeyFilter['mayRead'] {
  const { user, isProvisional } = caller.client.session;
  if (isProvisional) return () => false;
  const reading = server.table.named('type')!;
  const key = new Args();
  return (args, index) => {
    key.reset(args.bytes);
    key.push(args.start(index), args.end(index));
    return user.mayRead(reading, key);
  };
}

/** Builds an entry's row. `at` is its Unix time in ms, and `did` summarizes what it did. */
function seen(log: LogReport, entry: Entry, at: number | null, did: LogEntrySummary): Seen {
  const { index, term, data } = entry;
  const notes = log.notesOf(index);
  const { expired = null, evicted = null } = notes ?? {};
  return { index, term, at, did, bytes: data.length, expired, evicted };
}

function seenMilestone(log: LogReport, milestone: LogMilestone): Seen {
  return seen(log, milestone.entry, milestone.atMs, summaryOfMilestone(milestone));
}

function wallTime(log: LogReport, entry: Entry): number | null {
  const stampMs = stampOf(entry);
  return stampMs === null ? null : log.unixMsOf(entry.index, stampMs);
}

/**
 * The maximum number of entries that are skipped to find one that does more than update the clock.
 */
const skippedMax = 2000;

/** Returns how many entries in a row, from here back, only update the clock. */
function timesFrom(log: LogReport, from: LogIndex): number {
  let index = from;
  for (; from - index < skippedMax; index--) {
    const entry = log.entryAt(index);
    if (entry === null || !isTime(entry)) break;
  }
  return from - index;
}

/**
 * Returns the newest entries, followed by older terms and membership changes. Of several entries in
 * a row that only update the clock only the newest one is returned, unless the request names log
 * positions.
 */
function newest(log: LogReport, range: Range, filter: KeyFilter): Look {
  const { from, to, count, hasBounds } = range;
  const milestones = log.milestones();
  const search = new CommandSearch(filter);
  const entries: Seen[] = [];
  let index = to;
  for (; index >= from && entries.length < count && to - index < skippedMax; index--) {
    const entry = log.entryAt(index);
    if (entry === null) break;
    if (entry.kind === 'command') {
      entries.push(seen(log, entry, wallTime(log, entry), summaryOfEntry(entry, search)));
      const alike = hasBounds || !isTime(entry) ? 0 : timesFrom(log, index - 1);
      // A single entry isn't skipped, because showing the gap would take as much space as the
      // entry.
      if (alike > 1) index -= alike;
    } else {
      const known = milestones.find((each) => each.entry.index === index);
      // If the node no longer remembers this milestone, its time, its term's leader and the
      // previous membership are unknown.
      entries.push(seenMilestone(log, known ?? { entry, atMs: null, leader: null, before: null }));
    }
  }
  const others = milestones.filter(({ entry }) => entry.index >= from && entry.index <= index);
  return {
    entries: [...entries, ...others.map((each) => seenMilestone(log, each))],
    lookedTo: from,
  };
}

function ofKind(log: LogReport, { from, to, count }: Range, kind: Kind): Look {
  const wanted = log.milestones().filter(({ entry }) => {
    const isWanted = (entry.configuration === null) === (kind === 'terms');
    return isWanted && entry.index >= from && entry.index <= to;
  });
  const entries = wanted.slice(0, count).map((each) => seenMilestone(log, each));
  return { entries, lookedTo: from };
}

/** The number of commands to inspect before the clock is checked again. */
const commandsPerClockCheck = 100;

/**
 * Searches from the newest entry back, for at most logSearchMs. Other clients are served in
 * between.
 */
async function find(
  log: LogReport,
  { from, to, count }: Range,
  filter: KeyFilter,
  clock: Clock,
): Promise<Look> {
  const search = new CommandSearch(filter);
  const entries: Seen[] = [];
  const endMs = clock.monotonicMs() + logSearchMs;
  let restMs = clock.monotonicMs() + logSearchStepMs;
  for (let index = to; index >= from; index--) {
    const entry = log.entryAt(index);
    const isEnd = entries.length >= count || clock.monotonicMs() > endMs;
    if (entry === null || isEnd) return { entries, lookedTo: index + 1 };
    search.open(entry);
    while (!search.searchNext(commandsPerClockCheck) || clock.monotonicMs() > restMs) {
      log.keep(entry);
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
      restMs = clock.monotonicMs() + logSearchStepMs;
    }
    if (search.hasFound) entries.push(seen(log, entry, wallTime(log, entry), search.summary));
  }
  return { entries, lookedTo: from };
}

/**
 * Returns how much of the log each node has on disk. If the leader didn't answer, only this node's
 * progress is known.
 */
function disksOf(
  log: LogReport,
  { id, configuration }: RaftStatus,
  leaders: LeadersLog | null,
): readonly LogDisk[] {
  const own = { node: id, through: log.stableIndex, answers: true };
  const disks =
    leaders?.disks ??
    configuration.members.map((member) =>
      member.id === id ? own : { node: member.id, through: null, answers: false },
    );
  return [...disks].sort((a, b) => (a.node < b.node ? -1 : 1));
}

/**
 * Summarizes the recent entries. The first one is found by binary search, because timestamps never
 * decrease. An entry without a timestamp counts with the next one that has one.
 */
function latelyOf(log: LogReport, last: LogIndex, nowMs: number, leaders: LeadersLog | null) {
  const stampAt = (index: LogIndex): number => {
    for (let at = index; ; at++) {
      const entry = log.entryAt(at);
      if (entry === null) return nowMs;
      const stampMs = wallTime(log, entry);
      if (stampMs !== null) return stampMs;
    }
  };
  let [before, through] = [log.firstIndex - 1, last];
  while (before < through) {
    const middle = Math.ceil((before + through) / 2);
    if (stampAt(middle) < nowMs - limits.logLatelyMs) before = middle;
    else through = middle - 1;
  }
  const isWhole = before >= log.firstIndex;
  const ms = isWhole
    ? limits.logLatelyMs
    : Math.min(limits.logLatelyMs, Math.max(1, nowMs - stampAt(before + 1)));
  return { entries: last - before, ms, slowestMs: leaders?.slowestMs ?? null };
}

function lookAt(exchange: Exchange, log: LogReport, last: LogIndex): Look | Promise<Look> {
  const { query, server } = exchange;
  const kind = query.choice('kind', kinds);
  const pattern = patternIn(exchange, kind);
  const from = (query.number('after') ?? 0) + 1;
  const to = Math.min(last, (query.number('before') ?? last + 1) - 1);
  const count = query.number('count') ?? countDefault;
  const range = { from, to, count, hasBounds: query.has('after') || query.has('before') };
  const filter = { mayRead: readableKeys(exchange), pattern };
  if (kind === 'terms' || kind === 'members') return ofKind(log, range, kind);
  if (kind === null && pattern === null) return newest(log, range, filter);
  return find(log, range, filter, server.clock);
}

async function giveLog(exchange: Exchange): Promise<void> {
  const { query, response, server } = exchange;
  // A user sees only keys on which they may run TYPE, so without this permission the search would
  // find none.
  if (query.has('match')) await checkRight(exchange, 'type');
  const { log } = server.report;
  if (log === null) throw busy('this node has no log yet');
  log.watch();
  const { status } = log;
  const { term, leader, lastLogIndex } = status;
  const { entries, lookedTo } = await lookAt(exchange, log, lastLogIndex);
  const leaders = await askLeadersLog(
    server,
    entries.map(({ index }) => index),
  );
  const page: LogPage = {
    term,
    leader,
    commitIndex: Math.max(status.commitIndex, leaders?.commitIndex ?? 0),
    lastIndex: lastLogIndex,
    firstIndex: log.firstIndex,
    entries: entries.map((entry, at) => ({ ...entry, tookMs: leaders?.tookMs[at] ?? null })),
    disks: disksOf(log, status, leaders),
    majority: Math.floor(status.configuration.voters.length / 2) + 1,
    lately: latelyOf(log, lastLogIndex, server.clock.wallMs(), leaders),
    lookedTo,
  };
  sendJson(response, 200, page);
}

export const logRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/log',
    operation: 'listLogEntries',
    allowsProvisional: true,
    gives: { shape: 'LogPage' },
    about:
      'The newest entries of the log: what each one did, which nodes have it on disk, and how ' +
      'long that took. New terms and membership changes are always included.',
    access: 'user',
    // The log shows what all clients change, as MONITOR does, and which nodes have it, as CLUSTER
    // NODES does.
    rights: ['cluster|nodes', 'monitor'],
    parameters: [
      { name: 'after', type: 'integer', about: 'Only entries after this index.' },
      { name: 'before', type: 'integer', about: 'Only entries before this index.' },
      countParameter('entries', limits.logPageMax, countDefault),
      {
        name: 'match',
        type: 'string',
        about: 'Only entries with a key that matches this pattern, as in KEYS.',
      },
      {
        name: 'kind',
        type: 'string',
        values: kinds,
        about: 'Only `commands`, `terms` or `members`.',
      },
    ],
    answers: {
      200: 'The entries, the newest first.',
      503: 'The node has no log yet. Try again.',
    },
    handle: giveLog,
  },
];
