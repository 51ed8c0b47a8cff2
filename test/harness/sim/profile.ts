/**
 * Derives everything from a seed that is decided before the run: the size and settings of the
 * cluster, limits that are small enough to make rare paths common, the behaviour of network, disks
 * and clocks, and the list of faults.
 */

import { agreedLimits } from '../../../src/agreed-limits.js';
import { limits } from '../../../src/limits.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { transportLimits } from '../../../src/transport/limits.js';
import { generator } from '../../raft/support.js';
import { currentLimits, setLimits } from '../set-limits.js';
import { crashKinds, type Fault, type FaultKind, faultKinds, memberKinds } from './faults.js';
import { tinyPages } from './tiny-pages.js';

/** The clients that a run may have in addition to the usual ones. */
export const workloadNames = [
  'once',
  'replacing',
  'queues',
  'caches',
  'users',
  'fragments',
  'modules',
  'bulk',
  'searches',
] as const;
export type WorkloadName = (typeof workloadNames)[number];

export interface Profile {
  /** If present, the state of one node is changed at this time (wrong-states.ts). */
  readonly wrongAtMs?: number;
  readonly seed: number;
  readonly voters: number;
  /** Nodes that are not part of the initial cluster. */
  readonly spares: number;
  /** True if these nodes ask to join as spares at their first start. */
  readonly joinAsSpares: boolean;
  /** Number of nodes that start as an older version, until a regular restart upgrades them. */
  readonly olderNodes: number;
  readonly settings: Readonly<Record<string, string>>;
  readonly snapshotBytes: number;
  readonly limits: Readonly<Record<string, number>>;
  readonly codec: boolean;
  readonly loss: number;
  readonly duplicate: number;
  readonly delayMaxMs: number;
  readonly diskMs: number;
  /** Maximum deviation of the clock rates of nodes, in parts per million. */
  readonly driftPpm: number;
  /** True if wall clocks are wrong by hours and jump. */
  readonly wildWalls: boolean;
  /** True if no process ends. */
  readonly calm: boolean;
  readonly clients: number;
  readonly workloads: readonly WorkloadName[];
  readonly thinkMs: number;
  readonly pipelineMax: number;
  /** The time in ms without an answer after which a client uses another node. */
  readonly patienceMs: number;
  readonly evicting: boolean;
  readonly faultsMs: number;
  /** True if everything is healed at the end, false if only a majority is. */
  readonly healAll: boolean;
  readonly faults: readonly Fault[];
}

type Random = (bound: number) => number;

/**
 * Returns one of the independent random streams of a seed. They are separate so that leaving a
 * fault out does not change the others.
 */
export function stream(seed: number, number: number): Random {
  const random = generator(Math.imul(seed + 1, 0x9e3779b1) ^ Math.imul(number + 1, 0x85ebca6b));
  for (let warm = 0; warm < 4; warm++) random(2);
  return random;
}

const reloadStream = 1_000_002;
/** The limit leaves space beside the few keys that the clients don't make reloadable. */
export const reloadableSettings = {
  'maxmemory-policy': 'reloadable-tlru',
  // The clients of users write a new key for each grant, and its name starts with g.
  'evict-prefixes': 'k2 g',
  maxkeys: '11',
};

export function profileOf(seed: number): Profile {
  const usual = anyProfile(seed);
  const mayReload = usual.evicting && usual.olderNodes === 0 && stream(seed, reloadStream)(2) === 0;
  const drawn = mayReload
    ? { ...usual, settings: { ...usual.settings, ...reloadableSettings } }
    : usual;
  const profile = seed % 4 === 0 ? withTinyBudget(drawn) : drawn;
  const random = stream(seed, rushStream);
  return random(6) === 0 && !profile.evicting ? rushed(profile, random) : profile;
}

/** Returns a profile without clients and faults, on fast links and disks, with default settings. */
export function quietProfile(seed: number): Profile {
  return {
    ...profileOf(seed),
    voters: 3,
    spares: 0,
    olderNodes: 0,
    clients: 0,
    workloads: [],
    evicting: false,
    wildWalls: false,
    loss: 0,
    duplicate: 0,
    delayMaxMs: 3,
    diskMs: 2,
    settings: {},
    limits: {},
    faults: [],
  };
}

const budgetStream = 1_000_001;

/** Gives the clients of each node so little memory that even short commands wait for it. */
function withTinyBudget(profile: Profile): Profile {
  const random = stream(profile.seed, budgetStream);
  const pick = (...values: number[]) => values[random(values.length)]!;
  return {
    ...profile,
    settings: { ...profile.settings, 'maxmemory-clients': String(pick(1, 500, 20_000, 300_000)) },
    limits: {
      ...profile.limits,
      allowanceBytes: pick(1, 200, 4000, 64 * 1024),
      unknownReplyBytes: pick(1, 100, 64 * 1024),
      commandTurnChecksMax: pick(0, 2, 10),
      connectionHeldBytesMax: pick(100, 64 * 1024),
      connectionUnreadInputMax: pick(70_000, 1_000_000),
    },
  };
}

/** Returns a profile with a tiny budget, and with clients that need much more. */
export function budgetProfileOf(seed: number): Profile {
  const profile = withTinyBudget(profileOf(seed));
  const waiting = profile.workloads.filter((name) => name === 'queues' || name === 'once');
  return {
    ...profile,
    workloads: [...waiting, 'bulk'],
    // Snapshots have no memory either, and so are spooled.
    settings: { ...profile.settings, maxmemory: '1gb' },
    limits: { ...profile.limits, viewChangedBytesMax: 200 },
  };
}

/** A run in which most clients search. */
export function searchProfileOf(seed: number): Profile {
  const profile = profileOf(seed);
  const settings = { ...profile.settings, maxmemory: '0', maxkeys: '0' };
  return {
    ...profile,
    settings,
    evicting: false,
    olderNodes: 0,
    voters: 3,
    clients: 1,
    thinkMs: 200,
    workloads: ['searches'],
  };
}

const rushStream = 1_000_000;
const deposing: readonly FaultKind[] = ['freeze-leader', 'isolate-leader', 'freeze-leader'];
const replacing: readonly FaultKind[] = ['crash-leader', 'transfer', 'freeze-leader'];

/**
 * A profile with many impatient clients on fast links and disks, while leaders are paused or cut
 * off for longer than an election takes. Wrong answers of an old leader show at once. In other runs
 * leaders are replaced at once by leaders with a lease that apply slowly.
 */
function rushed(profile: Profile, random: Random): Profile {
  const slow = random(3) === 0;
  const kinds = slow && !profile.calm ? replacing : deposing;
  const faults = Array.from({ length: 6 }, (_, number) => ({
    number,
    atMs: 300 + Math.floor((number * (profile.faultsMs - 300)) / 6) + random(100),
    kind: kinds[random(kinds.length)]!,
    node: random(64),
    other: random(64),
    forMs: 50 + random(400),
    amount: random(1000),
  }));
  return {
    ...profile,
    voters: 3,
    spares: 0,
    clients: 5,
    thinkMs: 9,
    pipelineMax: 2,
    patienceMs: 150,
    loss: 0,
    delayMaxMs: 3,
    diskMs: 2,
    faults,
    settings: { ...profile.settings, ...(slow ? { 'read-consistency': 'lease-all' } : {}) },
    limits: {
      ...profile.limits,
      ...(slow ? { applyCommandsPerIterationMax: 1, committedBytesMax: 64 } : {}),
    },
  };
}

function anyProfile(seed: number): Profile {
  const random = stream(seed, 0);
  const one = (chance: number) => random(chance) === 0;
  const voters = one(3) ? 5 : 3;
  const wildWalls = one(3);
  const calm = one(6);
  const faultsMs = 3000;
  const evicting = one(6);
  const faults = faultsOf(random, { earliestMs: one(6) ? 0 : 400, faultsMs, calm, wildWalls });
  // Once no older node is a member any more, a removed one could not return.
  const changesMembers = faults.some(({ kind }) => memberKinds.includes(kind));
  return {
    seed,
    voters,
    spares: one(2) ? 1 : 0,
    joinAsSpares: false,
    olderNodes: one(3) && !changesMembers ? 1 + random(voters) : 0,
    settings: { ...settingsOf(random, evicting), 'verify-interval': String(seed % 2) },
    snapshotBytes: [300, 1000, 4000, 100_000][random(4)]!,
    limits: limitsOf(random),
    codec: one(4),
    loss: one(2) ? 0 : random(60),
    duplicate: one(2) ? 0 : random(80),
    delayMaxMs: 1 + random(one(3) ? 40 : 8),
    diskMs: 1 + random(one(3) ? 30 : 6),
    driftPpm: 5000,
    wildWalls,
    calm,
    clients: 3 + random(3),
    workloads: workloadNames.filter((name) =>
      name === 'searches' ? seed % 3 === 0 : name !== 'bulk' && one(3),
    ),
    thinkMs: 10 + random(40),
    pipelineMax: 1 + random(5),
    patienceMs: [60, 250, 2500][random(3)]!,
    evicting,
    faultsMs,
    healAll: !one(3),
    faults,
  };
}

export const consistencies = ['linearizable', 'linearizable', 'lease', 'lease-all', 'lease-all'];

function settingsOf(random: Random, evicting: boolean): Record<string, string> {
  return {
    'election-timeout-ms': '100',
    'heartbeat-interval-ms': '20',
    'max-staleness-ms': String([50, 500, 5000][random(3)]!),
    'read-consistency': consistencies[random(consistencies.length)]!,
    'follower-writes': ['forward', 'auto', 'redirect', 'redirect'][random(4)]!,
    ...(evicting ? { maxkeys: String(4 + random(8)) } : {}),
    ...(evicting
      ? { 'maxmemory-policy': ['tlru-due', 'allkeys-tlru', 'allkeys-lru'][random(3)]! }
      : {}),
    'replica-reads': random(3) === 0 ? 'local' : 'linearizable',
  };
}

function limitsOf(random: Random): Record<string, number> {
  const pick = (...values: number[]) => values[random(values.length)]!;
  return {
    batchCommandsMax: pick(1, 2, 8, nodeLimits.batchCommandsMax),
    appendBytesMax: pick(64, 300, 2000, nodeLimits.appendBytesMax),
    inflightAppendsMax: pick(1, 2, 8, nodeLimits.inflightAppendsMax),
    inflightBytesMax: pick(2000, 20_000, nodeLimits.inflightBytesMax),
    committedBytesMax: pick(64, 1000, nodeLimits.committedBytesMax),
    logWindowBytesMax: pick(200, 2000, 20_000, nodeLimits.logWindowBytesMax),
    logWritesMax: pick(1, 2, limits.logWritesMax),
    uncommittedBytesMax: pick(4000, nodeLimits.uncommittedBytesMax),
    readTokensMax: pick(4, 64, nodeLimits.readTokensMax),
    applyCommandsPerIterationMax: pick(1, 1, 4, nodeLimits.applyCommandsPerIterationMax),
    logTailBytes: pick(0, 200, 2000, 20_000),
    logMarkBytes: pick(1, 100, 1000),
    snapshotChunkBytes: pick(262_144, agreedLimits.snapshotChunkBytes),
    snapshotQueueBytesMax: pick(100, 2000, transportLimits.snapshotQueueBytesMax),
    expirePerEntryMax: pick(1, 2, agreedLimits.expirePerEntryMax),
    cascadePerEntryMax: pick(1, 3, agreedLimits.cascadePerEntryMax),
    evictPerWriteMax: pick(1, 4, agreedLimits.evictPerWriteMax),
    evictionStepsMax: pick(2, agreedLimits.evictionStepsMax),
    waitMsMax: pick(10, 40, 150, limits.waitMsMax),
    leaseMs: pick(40, 150, agreedLimits.leaseMs),
    leaseUnappliedEntriesMax: pick(2, nodeLimits.leaseUnappliedEntriesMax),
    keyHistoryChangesMax: 16,
    searchStepsPerMs: 4,
    bytesFreedPerEntry: 1,
    pacedBytesMin: 1000,
    pagedEntryBytesMin: 1,
    entryPageBytes: 1000,
    entryPoisonBytes: 1000,
    entryPagesMax: 50,
    pooledCommandBytesMin: 64,
    ...(random(2) === 0 ? { ...tinyPages, compactionStepsMax: pick(100, 20_000, 200_000) } : {}),
    healthPeriodMs: pick(20, nodeLimits.healthPeriodMs),
  };
}

/** Each node runs the scripts without an end of all clients, so these are ended soon. */
const scriptCallStepsMax = 2000;
/** V8 marks the whole heap for each 64 MiB of new buffers, even if they are never touched. */
const pageArenaBytes = 2 * 1024 * 1024;

/** Applies small limits and returns a function that restores them. */
export function useLimits(changes: Readonly<Record<string, number>>): () => void {
  const before = currentLimits();
  setLimits({ scriptCallStepsMax, pageArenaBytes }, changes);
  return () => setLimits(before);
}

interface FaultPlan {
  readonly earliestMs: number;
  readonly faultsMs: number;
  readonly calm: boolean;
  readonly wildWalls: boolean;
}

/** Each seed prefers some kinds of faults, so that faults of the same kind coincide. */
function faultsOf(random: Random, plan: FaultPlan): Fault[] {
  const allowed = faultKinds.filter(
    (kind) => (kind !== 'wall-jump' || plan.wildWalls) && !(plan.calm && isCrash(kind)),
  );
  const common = [...allowed, ...sharp.filter((kind) => allowed.includes(kind))];
  const favourites = Array.from({ length: 4 }, () => common[random(common.length)]!);
  const count = 3 + random(12);
  const faults: Fault[] = [];
  for (let number = 0; number < count; number++) {
    const pool = random(2) === 0 ? favourites : common;
    faults.push({
      number,
      atMs: plan.earliestMs + random(plan.faultsMs - plan.earliestMs),
      kind: pool[random(pool.length)]!,
      node: random(64),
      other: random(64),
      forMs: random(3) === 0 ? random(1200) : random(250),
      amount: random(1000),
    });
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Faults that lead to two leaders or two configurations at almost the same time are more frequent.
 */
const sharp: readonly FaultKind[] = [
  'crash-leader',
  'pause-leader',
  'freeze-leader',
  'freeze-leader',
  'isolate-leader',
  'betray',
  'add',
  'remove',
];

function isCrash(kind: FaultKind): boolean {
  return (crashKinds as readonly FaultKind[]).includes(kind);
}
