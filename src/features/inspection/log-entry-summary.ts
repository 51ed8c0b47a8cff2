/**
 * Summarizes a log entry as far as the user may see it: the first command with a key that the user
 * may read, and the number of other commands. Values are never read.
 */

import { leadershipHistorySetting } from '../../group/leadership-history.js';
import type { LogMilestone } from '../../group/log-report.js';
import type { Configuration, Entry, Member } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import { globMatchesRange } from '../../statemachine/api/bytes.js';
import { findSpec, forEachQueued, isExec } from '../../statemachine/api/commands.js';
import {
  databaseOf,
  decodeSettings,
  opcodeOf,
  PayloadKind,
  PayloadReader,
  payloadHeaderBytes,
  stampOfPayload,
} from '../../statemachine/api/entries.js';
import { type KeyspaceSpec, keyCount, keyPositions } from '../../statemachine/api/specs.js';
import { encodePart } from '../http/percent.js';
import { inspectionLimits } from './limits.js';
import type { LogCommand, LogEntrySummary, MemberChange } from './shapes/log.js';

/** Number of commands of an entry that are searched for one with a key that the user may read. */
const logCommandsMax = 50;

/** Selects the keys that a search may return. */
export interface KeyFilter {
  readonly mayRead: (args: Args, index: number) => boolean;
  /** Null if any key matches. */
  readonly pattern: Uint8Array | null;
}

/** Searches the commands of an entry, in small steps, for the first one that matches. */
export class CommandSearch {
  private readonly reader = new PayloadReader();
  private readonly args = new Args();
  /** The number of commands in the entry that haven't been inspected yet. */
  private left = 0;
  private found: LogCommand | null = null;
  /** The number of commands in the transaction that was inspected last. */
  private queued = 0;

  constructor(private readonly filter: KeyFilter) {}

  open({ kind, data }: Entry): void {
    this.found = null;
    this.queued = 0;
    this.left = 0;
    if (kind !== 'command') return;
    this.reader.open(data);
    if (this.reader.kind === PayloadKind.batch) this.left = this.reader.count;
  }

  /**
   * Inspects at most `most` further commands. Returns true if it has found one or no commands are
   * left.
   */
  searchNext(most: number): boolean {
    for (let count = 0; count < most && this.left > 0 && this.found === null; count++) {
      this.left--;
      this.inspectNext();
    }
    return this.found !== null || this.left === 0;
  }

  private inspectNext(): void {
    const { reader, args } = this;
    const { code, count } = reader.peekCommand(args, inspectionLimits.logArgumentsMax);
    const spec = findSpec(opcodeOf(code));
    if (spec !== undefined && isExec(spec)) {
      this.queued = 0;
      forEachQueued(args, (opcode, queued, database) => {
        this.queued++;
        this.found ??= this.commandOf(findSpec(opcode), queued, queued.count, database);
      });
    } else this.found = this.commandOf(spec, args, count, databaseOf(code));
    reader.skipCommand();
  }

  /**
   * Returns null if the command does not match. `count` is the number of all its arguments, of
   * which `args` contains only the first ones. In the result, `isCut` means that the key was
   * truncated.
   */
  private commandOf(
    spec: KeyspaceSpec | undefined,
    args: Args,
    count: number,
    db: number,
  ): LogCommand | null {
    const { mayRead, pattern } = this.filter;
    if (spec === undefined) return null;
    const name = spec.name.toUpperCase();
    if (spec.keys.first === 0) {
      return pattern === null ? { name, key: null, isCut: false, moreKeys: 0, db } : null;
    }
    const at = keyPositions(spec, args).find(
      (index) =>
        mayRead(args, index) &&
        (pattern === null ||
          globMatchesRange(pattern, args.bytes, args.start(index), args.end(index))),
    );
    if (at === undefined) return null;
    const key = args.view(at);
    return {
      name,
      key: encodePart(key.subarray(0, inspectionLimits.logKeyBytesMax)),
      isCut: key.length > inspectionLimits.logKeyBytesMax,
      moreKeys: keyCount(spec, args, count) - 1,
      db,
    };
  }

  get hasFound(): boolean {
    return this.found !== null;
  }

  get summary(): LogEntrySummary {
    const { count } = this.reader;
    const isTransaction = this.queued > 0 && count === 1;
    return {
      kind: 'commands',
      first: this.found,
      commands: isTransaction ? this.queued : count,
      isTransaction,
    };
  }
}

/** The summaries of entries without commands. */
const others: Readonly<Record<number, LogEntrySummary>> = {
  [PayloadKind.pulse]: { kind: 'time' },
  [PayloadKind.wallClock]: { kind: 'time' },
  [PayloadKind.check]: { kind: 'time' },
  [PayloadKind.touches]: { kind: 'reads' },
  [PayloadKind.level]: { kind: 'level' },
};

/**
 * Summarizes a settings entry. The names of users and tokens are omitted, because seeing them
 * requires permission to run ACL. An entry without any settings only updates the clock.
 */
function summaryOfSettings(data: Uint8Array): LogEntrySummary {
  const names = decodeSettings(data.subarray(payloadHeaderBytes)).map(([name]) => name);
  if (names.length === 0) return { kind: 'time' };
  const isLeadershipHistory = names.every((name) => name === leadershipHistorySetting);
  if (isLeadershipHistory) return { kind: 'settings', about: 'leaders', names: [] };
  // Internal settings have names such as `user:alice` or `link-home:orders`.
  const internal = names.filter((name) => name.includes(':'));
  if (internal.length === 0) return { kind: 'settings', about: 'settings', names };
  const isOfLinks = internal.every((name) => /^link[:-]/.test(name));
  return { kind: 'settings', about: isOfLinks ? 'settings' : 'users', names: [] };
}

/**
 * Summarizes an entry of the state machine, as opposed to one of Raft's own. `search` must have no
 * `pattern`, so that it finds the first command that the user may see.
 */
export function summaryOfEntry(entry: Entry, search: CommandSearch): LogEntrySummary {
  const kind = entry.data[1]!;
  if (kind === PayloadKind.settings) return summaryOfSettings(entry.data);
  if (kind !== PayloadKind.batch) return others[kind] ?? { kind: 'unknown' };
  search.open(entry);
  search.searchNext(logCommandsMax);
  return search.summary;
}

/** Returns true if the entry is summarized as `time`, which includes consistency checks. */
export function isTime({ kind, data }: Entry): boolean {
  if (kind !== 'command') return false;
  if (data[1] === PayloadKind.settings) return data.length === payloadHeaderBytes;
  return others[data[1]!]?.kind === 'time';
}

/**
 * Returns the entry's timestamp in ms, or null if it has none. It comes from the log's clock, which
 * counts from the Unix epoch but may differ from the wall clock.
 */
export function stampOf({ kind, data }: Entry): number | null {
  return kind === 'command' ? stampOfPayload(data) : null;
}

export function summaryOfMilestone({ entry, leader, before }: LogMilestone): LogEntrySummary {
  if (entry.configuration === null) return { kind: 'term', leader };
  return { kind: 'members', changes: changesOf(before, entry.configuration) };
}

/** Whether a node is a voter, a learner or not a member. */
type Part = 'votes' | 'learns' | 'left';

function partOf(configuration: Configuration | null, id: string): Part {
  if (configuration === null) return 'left';
  const { voters, outgoing, learners } = configuration;
  if (voters.includes(id) || outgoing.includes(id)) return 'votes';
  return learners.includes(id) ? 'learns' : 'left';
}

function changesOf(before: Configuration | null, after: Configuration): MemberChange[] {
  const known = new Map((before?.members ?? []).map((member) => [member.id, member]));
  const members = new Map([...known, ...after.members.map((each) => [each.id, each] as const)]);
  return [...members.values()].flatMap((member): MemberChange[] => {
    const { id: node } = member;
    const isKnown = known.has(node);
    const now = partOf(after, node);
    if (now !== partOf(before, node)) return [{ node, now, isKnown }];
    return hasMoved(known.get(node), member) ? [{ node, now: 'moved', isKnown }] : [];
  });
}

function hasMoved(before: Member | undefined, { peerAddress, incarnation }: Member): boolean {
  return before?.peerAddress !== peerAddress || before.incarnation !== incarnation;
}
