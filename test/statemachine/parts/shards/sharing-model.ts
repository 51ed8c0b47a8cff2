/**
 * A model of shards that share their users, with the real rules. A change is a number, and the
 * contents of a shard are the changes that it has. Any two shards may fail to talk for any time.
 * For an open connection, each change replaces the password of its user, or creates that again.
 *
 * It assumes of the operator what the loss model does: a damaged cluster never runs again, and a
 * repair reaches all shards that are not lost. A restore takes longer than clocks differ.
 */
import {
  fateOf,
  noHistory,
  type UserHistory,
  withChange,
} from '../../../../src/server/acl/user-history.js';
import type { Census } from '../../../../src/statemachine/parts/shards/census.js';
import { newestShards, withShard } from '../../../../src/statemachine/parts/shards/membership.js';
import {
  ownShard,
  type Shard,
  type ShardState,
} from '../../../../src/statemachine/parts/shards/shard-state.js';
import * as sharingRules from '../../../../src/statemachine/parts/shards/sharing.js';
import { type Explored, explore } from '../../../harness/explore.js';

type Sharing = sharingRules.Sharing;
type Stamp = sharingRules.Stamp;

export const realRules = {
  ...sharingRules,
  /** Only a current shard may take the ordering role without a repair. */
  mayAppoint: sharingRules.isCurrent,
  /** A shard leaves only after a current one has its state. */
  leaverHandsOver: true,
  repairPulls: true,
  repairAppoints: true,
  fateOf,
};

const budgets = [
  'changes',
  'appoints',
  'adds',
  'leaves',
  'blocks',
  'unblocks',
  'backups',
  'restores',
  'losses',
  'delays',
  'logins',
] as const;
type Budget = (typeof budgets)[number];

export type SharingBounds = Partial<Record<Budget, number>> & {
  readonly shards: number;
  /** The change that deletes the user and creates it again. The last change is 1. */
  readonly recreation?: number;
  readonly mistake?: Partial<typeof realRules>;
};

/** What the log of a shard has. `known` lists each shard as its id, repairs and removal. */
interface Log {
  readonly id: string;
  readonly known: readonly (readonly [id: string, repairs: number, isRemoved: boolean])[];
  readonly isRestored: boolean;
  readonly sharing: Sharing;
  readonly changes: readonly number[];
}

/** A connection, with the changes that its shard had at the login. */
interface Login {
  readonly at: string;
  readonly ms: number;
  readonly seen: readonly number[];
  /** True if it was ended although its password was the newest, and its user still exists. */
  readonly isWronglyEnded?: true;
}

/** Changes count down, and are far apart in time. */
const timeOf = (change: number) => (10 - change) * 10_000;

interface State {
  readonly login: Login | null;
  readonly logs: readonly Log[];
  readonly lost: readonly string[];
  readonly backups: readonly Log[];
  /** A message that arrives at any later time, with the id of its receiver. */
  readonly delayed: readonly [Log, string] | null;
  /** The change that waits for confirmations, with the shard of its client. */
  readonly open: { at: string; change: number; stamp: Stamp; answers: readonly Log[] } | null;
  readonly acknowledged: readonly number[];
  /** The shard at which the user was blocked, unless a block was lifted since. */
  readonly blockedAt: string | null;
  readonly clock: number;
  readonly left: Readonly<Record<Budget, number>>;
}

type Step = readonly [string, State];

const standings = new WeakMap<Log, ReturnType<typeof newStanding>>();

function standingOf(log: Log) {
  if (!standings.has(log)) standings.set(log, newStanding(log));
  return standings.get(log)!;
}

/** The rules read no other fields. */
function newStanding({ id, known, isRestored, sharing }: Log) {
  const shards = known.map(
    ([id, repairs, isRemoved]) => ({ id, repairs, isRemoved, version: 1 }) as Shard,
  );
  return { news: { id, shards, isRestored } as unknown as ShardState, sharing };
}

function withShards(log: Log, shards: readonly Shard[]): Log {
  const known = shards.map(({ id, repairs, isRemoved }) => [id, repairs, isRemoved] as const);
  return { ...log, known: known.sort() };
}

const newsOf = (log: Log): ShardState => standingOf(log).news;
const isRemoved = (log: Log) => ownShard(newsOf(log)).isRemoved;
const withFacts = (log: Log, id: string, change: Partial<Shard>) =>
  withShards(log, withShard(newsOf(log), id, change).shards);

function put(state: State, log: Log): State {
  const others = state.logs.filter(({ id }) => id !== log.id);
  return { ...state, logs: [...others, log].sort((one, other) => (one.id < other.id ? -1 : 1)) };
}

function spend(state: State, budget: Budget): State {
  return { ...state, left: { ...state.left, [budget]: state.left[budget] - 1 } };
}

class SharingModel {
  readonly start: State;
  private readonly rules: typeof realRules;

  constructor(private readonly bounds: SharingBounds) {
    this.rules = { ...realRules, ...bounds.mistake };
    const ids = [...'abc'.slice(0, bounds.shards)];
    const sharing = { ...realRules.noSharing, epoch: 1, founder: 'a', orderer: 'a' };
    this.start = {
      logs: ids.map((id) => ({
        id,
        known: ids.map((each) => [each, 0, false] as const),
        isRestored: false,
        sharing: { ...sharing, isJoining: false },
        changes: [],
      })),
      lost: [],
      backups: [],
      delayed: null,
      open: null,
      acknowledged: [],
      blockedAt: null,
      clock: 0,
      login: null,
      left: Object.fromEntries(budgets.map((name) => [name, bounds[name] ?? 0])) as State['left'],
    };
  }

  private told(log: Log, sender: Log, isRepair = false): Log {
    const sharing = this.rules.mergeSharing(standingOf(log), standingOf(sender), isRepair);
    const changes = realRules.isNewerStamp(sharing, log.sharing) ? sender.changes : log.changes;
    const next = { ...log, sharing, changes };
    if (sender.isRestored && !isRepair) return next;
    return withShards(next, newestShards(newsOf(log), newsOf(sender).shards));
  }

  private appointed(log: Log, orderer: string, { clock }: State): Log {
    return { ...log, sharing: this.rules.appointed(standingOf(log), orderer, clock) };
  }

  *steps(state: State): Iterable<Step> {
    const { login, left, logs } = state;
    for (const [label, next] of this.stepsOfShards(state)) {
      const isOver = login === null || label.startsWith(`${login.at} is restored`);
      yield [label, { ...next, login: isOver ? null : this.loginAfter(login, state, next) }];
    }
    for (const { id: at, changes: seen } of left.logins > 0 ? logs : []) {
      const made = { at, seen, ms: timeOf(left.changes + 0.5) };
      yield [`a client logs in at ${at}`, { ...spend(state, 'logins'), login: made }];
    }
  }

  private historyOf({ changes }: Log): UserHistory {
    const after = (history: UserHistory, change: number) =>
      change === this.bounds.recreation
        ? { ...noHistory, createdMs: timeOf(change) }
        : withChange(history, timeOf(change));
    return changes.reduce(after, noHistory);
  }

  private loginAfter(login: Login, state: State, next: State): Login | null {
    const [before, after] = [state, next].map(({ logs }) => logs.find(({ id }) => id === login.at));
    if (before === undefined || after === undefined) return null;
    const fate = this.rules.fateOf(
      login.ms,
      this.historyOf(before),
      this.historyOf(after),
      timeOf(0),
    );
    const holds = login.seen.at(-1) === after.changes.at(-1);
    if (fate === 'keep' || (fate === 'check' && holds)) return login;
    return this.mustEnd(login, after) ? null : { ...login, isWronglyEnded: true };
  }

  /** Returns whether a shard with these changes in time would have refused or ended the login. */
  private mustEnd({ ms, seen }: Login, { changes }: Log): boolean {
    const counts = (change: number) => timeOf(change) < ms || change === this.bounds.recreation;
    return changes.filter(counts).at(-1) !== seen.at(-1);
  }

  private *stepsOfShards(state: State): Iterable<Step> {
    const { logs, delayed, left } = state;
    for (const log of logs) {
      for (const other of logs.filter((each) => each !== log)) {
        const told = this.told(log, other);
        if (JSON.stringify(told) !== JSON.stringify(log)) {
          yield [`${other.id} tells ${log.id}`, put(state, told)];
        }
        if (left.delays === 0 || delayed !== null) continue;
        const next = { ...spend(state, 'delays'), delayed: [other, log.id] as const };
        yield [`a message from ${other.id} to ${log.id} is delayed`, next];
      }
      if (delayed?.[1] === log.id) {
        yield ['it arrives', { ...put(state, this.told(log, delayed[0])), delayed: null }];
      }
      yield* this.answers(state, log);
      yield* this.changes(state, log);
      yield* this.orders(state, log);
      yield* this.damages(state, log);
      if (log.isRestored || (state.lost.length > 0 && logs.every((each) => !each.isRestored))) {
        yield [`${log.id} is repaired`, this.repaired(state, log)];
      }
    }
  }

  private *answers(state: State, log: Log): Iterable<Step> {
    const { open } = state;
    const { id } = log;
    if (open === null || open.answers.some((answer) => answer.id === id)) return;
    // The shard of the client passes the change on, so it is the first to have it.
    const isNext = open.answers.length > 0 || open.at === id;
    if (!isNext || log.isRestored || !this.rules.hasChange(log.sharing, open.stamp)) return;
    const answers = [...open.answers, { ...log, sharing: realRules.noSharing, changes: [] }];
    const rank = (answer: Log) => (answer.id === open.at ? '' : answer.id);
    answers.sort((one, other) => (rank(one) < rank(other) ? -1 : 1));
    if (this.rules.unconfirmed(answers.map(standingOf), () => true).length > 0) {
      yield [`${id} confirms`, { ...state, open: { ...open, answers } }];
    } else {
      const acknowledged = [...state.acknowledged, open.change];
      yield [`${id} confirms, and the reply is OK`, { ...state, open: null, acknowledged }];
    }
  }

  private *changes(state: State, log: Log): Iterable<Step> {
    const { open, left, logs } = state;
    const { id } = log;
    const orderer = logs.find((each) => each.id === log.sharing.orderer);
    if (left.changes === 0 || orderer === undefined || log.isRestored || isRemoved(log)) return;
    const sharing = this.rules.ordered(standingOf(orderer), log.sharing, ['user']);
    if (sharing === null) return;
    const { epoch, founder, version } = sharing;
    const change = left.changes;
    // The node of the client computes the new user from the state that it has.
    const changed = { ...orderer, sharing, changes: [...log.changes, change] };
    const next = spend(put(state, changed), 'changes');
    const stamp = { epoch, founder, version };
    yield [`${id} makes a change`, { ...next, open: { at: id, change, stamp, answers: [] } }];
    if (open !== null) yield [`${id} makes a change whose client goes away`, next];
  }

  private *orders(state: State, log: Log): Iterable<Step> {
    const { left, clock, logs } = state;
    const { id, sharing } = log;
    const after = (budget: Budget, next: Log) => spend(put(state, next), budget);
    if (left.appoints > 0 && this.rules.mayAppoint(standingOf(log))) {
      yield [`${id} takes the role`, after('appoints', this.appointed(log, id, state))];
    }
    if (log.isRestored || isRemoved(log)) return;
    if (left.adds > 0 && !sharing.isJoining) {
      const added = `new${left.adds}`;
      const known = [...log.known, [added, 0, false] as const];
      const joined = { ...log, id: added, known, sharing: realRules.noSharing };
      yield [`${id} invites a shard`, after('adds', joined)];
    }
    for (const heir of left.leaves > 0 ? logs.filter((each) => each !== log) : []) {
      const isKnown = log.known.some(([known]) => known === heir.id);
      const { leaverHandsOver } = this.rules;
      if (!isKnown || (leaverHandsOver && !realRules.isCurrent(standingOf(heir)))) continue;
      const passed = sharing.orderer === id ? this.appointed(log, heir.id, state) : log;
      const next = after('leaves', withFacts(passed, id, { isRemoved: true }));
      yield [`${id} leaves`, leaverHandsOver ? put(next, this.told(heir, passed)) : next];
    }
    if (left.blocks > 0) {
      const next = after('blocks', { ...log, sharing: this.rules.blocked(sharing, 'u', clock) });
      yield [`${id} blocks the user`, { ...next, blockedAt: id, clock: clock + 10 }];
    }
    if (left.unblocks > 0 && realRules.blockedUsers(sharing).length > 0) {
      const next = after('unblocks', { ...log, sharing: this.rules.unblocked(sharing, 'u') });
      yield [`${id} lifts the block`, { ...next, blockedAt: null }];
    }
  }

  private *damages(state: State, log: Log): Iterable<Step> {
    const { left, logs, backups } = state;
    const { id } = log;
    if (left.backups > 0 && !log.isRestored) {
      yield [`${id} is backed up`, { ...spend(state, 'backups'), backups: [...backups, log] }];
    }
    const others = logs.filter((each) => each !== log);
    const damaged: State = {
      ...state,
      logs: others,
      clock: state.clock + 10,
      open: state.open?.at === id ? null : state.open,
      blockedAt: state.blockedAt === id ? null : state.blockedAt,
      // Without a surviving shard, the users are those of the backups.
      ...(others.map(standingOf).some(realRules.isCurrent) ? {} : { acknowledged: [], open: null }),
    };
    const copies = [...this.start.logs, ...backups].filter((backup) => backup.id === id);
    for (const [nth, backup] of left.restores > 0 ? copies.entries() : []) {
      const next = put(spend(damaged, 'restores'), { ...backup, isRestored: true });
      yield [`${id} is restored from backup ${nth}`, next];
    }
    if (left.losses > 0 && others.some((each) => !isRemoved(each))) {
      yield [`${id} is lost`, { ...spend(damaged, 'losses'), lost: [...state.lost, id] }];
    }
  }

  private repaired(before: State, own: Log): State {
    const { rules } = this;
    const others = before.logs.filter(({ id }) => id !== own.id);
    const census: Census = { all: before.logs.map(newsOf), lost: before.lost, usedEpoch: 0 };
    let [state, log] = [before, own];
    for (const other of rules.repairPulls ? others : []) log = this.told(log, other, true);
    if (rules.repairAppoints) {
      const orderer = rules.ordererAfter(census, log.sharing);
      const active = rules.activeOrderer(log.sharing, others.map(standingOf));
      const asked = others.find(({ id }) => id === active);
      const founder = this.appointed(asked ?? log, orderer, state);
      state = put(state, founder);
      log = asked === undefined ? founder : this.told(log, founder);
    }
    for (const id of state.lost) log = withFacts(log, id, { isRemoved: true });
    if (log.isRestored) {
      // A removed shard comes back, as if only its backup had the keys of a slot.
      log = withFacts({ ...log, isRestored: false }, log.id, {
        repairs: state.clock,
        isRemoved: false,
      });
    }
    return { ...put(state, log), lost: [] };
  }

  fault({ logs, acknowledged, blockedAt, login }: State): string | null {
    if (login?.isWronglyEnded) return `a valid connection was ended in ${login.at}`;
    for (const log of logs) {
      const { id, changes, sharing } = log;
      const serves = realRules.isCurrent(standingOf(log));
      if (serves && acknowledged.some((change) => !changes.includes(change))) {
        return `an acknowledged change is missing in ${id}`;
      }
      if (serves && login?.at === id && this.mustEnd(login, log)) {
        return `a revoked connection is open in ${id}`;
      }
      if (id === blockedAt && realRules.blockedUsers(sharing).length === 0) {
        return `the block has ended in ${id}`;
      }
    }
    return null;
  }

  isProgress(label: string): boolean {
    return /tells|arrives|is repaired/.test(label);
  }

  faultAtRest({ logs }: State): string | null {
    const members = logs.filter((log) => !isRemoved(log));
    const texts = members.map(({ changes, sharing }) => String([changes, sharing.blocks]));
    return new Set(texts).size > 1 ? 'the shards end with different users' : null;
  }
}

export function exploreSharing(bounds: SharingBounds): Explored {
  return explore(new SharingModel(bounds));
}
