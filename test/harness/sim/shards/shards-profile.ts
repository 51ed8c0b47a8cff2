/** Derives from a seed what is decided before the run: shards, limits and faults. */
import { shardLimits } from '../../../../src/features/shards/limits.js';
import { tagOfSlot } from '../../../../src/statemachine/api/slots.js';
import { type Fault, faultKinds } from '../faults.js';
import { consistencies, profileOf, stream } from '../profile.js';

/** The slots from 1 to this one move. Slot 0 stays in the first shard. */
export const movingSlots = 4;

const tags = Array.from({ length: movingSlots + 1 }, (_, slot) => tagOfSlot(slot));

/** Returns a key of this slot. It is never evicted. */
export const keptKey = (slot: number, name: string) => `kept:${tags[slot]}${name}`;
export const cachedKey = (slot: number, name: string) => `${tags[slot]}${name}`;

const betweenShards = ['cut-shards', 'mute-shard', 'reset-shards'] as const;
const sharp = [...betweenShards, 'crash-leader', 'freeze-leader', 'crash-all', 'transfer'] as const;

export interface ShardsFault extends Omit<Fault, 'kind'> {
  readonly kind: Fault['kind'] | (typeof betweenShards)[number];
  readonly shard: number;
  /** If true, it waits for the next hand-over, and hits its source or target. */
  readonly isAimed: boolean;
}

export type ShardsProfile = ReturnType<typeof shardsProfileOf>;

/** With `isFull`, all shards are full caches, most moves evict, and then shards are restored. */
export function shardsProfileOf(seed: number, reads = consistencies, isFull = seed % 5 < 2) {
  const random = stream(seed, 60);
  const pick = <T>(...values: readonly T[]) => values[random(values.length)]!;
  const isEvicting = random(4) === 0 || isFull;
  const wildWalls = random(8) === 0;
  const kinds = faultKinds.filter((kind) => wildWalls || kind !== 'wall-jump');
  const faultsMs = isFull ? 450 : 700;
  const settings = {
    'election-timeout-ms': '100',
    'heartbeat-interval-ms': '20',
    'read-consistency': pick(...reads),
    'follower-writes': pick('forward', 'auto', 'redirect'),
    'keep-prefixes': 'kept:',
    // Every cached key starts with a hash tag.
    'evict-prefixes': '{',
    'maxmemory-policy': isFull
      ? pick('allkeys-tlru', 'reloadable-tlru', 'volatile-tlru', 'tlru-due')
      : 'allkeys-tlru',
  };
  const shards = Array.from({ length: pick(2, 2, 3, 4) }, (_, number) => ({
    // Runs with a disaster start new nodes later, so they begin with fewer.
    size: number === seed % 2 && !isFull ? 3 : pick(1, 1, 1, 1, 1, 3),
    settings: {
      ...settings,
      'shard-name': String.fromCharCode(97 + number),
      ...(isFull ? pick<object>({ maxkeys: '24' }, { maxkeys: '32' }, { maxmemory: '60000' }) : {}),
      ...(isEvicting && !isFull ? { maxkeys: String(pick(13, 18, 60)) } : {}),
    },
    wallOffsetMs: pick(0, random(40)),
  }));
  return {
    seed,
    shards,
    isEvicting,
    isFull,
    wildWalls,
    faultsMs,
    sharesUsers: false,
    hasLeasesEverywhere: settings['read-consistency'] === 'lease-all',
    snapshotBytes: pick(10_000, 40_000, 1_000_000),
    /** The maximum delay between two shards. */
    delayMs: pick(1, 3, 10),
    loss: pick(0, 0, 20),
    thinkMs: 15 + random(30),
    limits: {
      ...profileOf(seed).limits,
      scriptCallStepsMax: 10_000_000,
      newsIntervalMs: 300,
      shardAnswerMs: pick(200, 500),
      shardWriteMs: pick(400, 1000),
      shardRetryMs: 20,
      restoredListenMs: 50,
      sharingWaitMs: 150,
      shardScanMs: 1000,
      heldCommandMsMax: pick(100, shardLimits.heldCommandMsMax),
      stepSlotsMax: pick(1, 2, shardLimits.stepSlotsMax),
      moveBatchBytes: pick(600, 3000, 20_000),
      moveBatchesInFlight: pick(1, 4),
      moveRecordsAtOnce: pick(3, 1000),
      wholeValueBytesMax: pick(10, 500, shardLimits.wholeValueBytesMax),
      changingTreeBytesMin: pick(10, 500),
      changingTreesMax: pick(2, shardLimits.changingTreesMax),
      stringPieceBytes: pick(16, 200),
      comparedBytesAtOnce: pick(200, 10_000),
      changedNamesBytesMax: pick(600, shardLimits.changedNamesBytesMax),
      catchUpBatchesMax: pick(0, 4),
      handedOutWaitMsMax: pick(20, 300),
      shardSweepRecordsMax: pick(16, 1000),
      shardSweepKeysMax: pick(4, 1000),
    },
    faults: Array.from(
      { length: 1 + random(5) },
      (_, number): ShardsFault => ({
        number,
        atMs: 100 + random(faultsMs - 200),
        kind: random(2) === 0 ? pick(...sharp) : pick(...kinds),
        shard: random(12),
        node: random(64),
        other: random(64),
        amount: random(1000),
        forMs: random(pick(30, 100, 400)),
        isAimed: random(2) === 0,
      }),
    ),
  };
}

/** The shards share their users, and three of five seeds end with a disaster. */
export function sharingProfileOf(seed: number): ShardsProfile {
  const usual = shardsProfileOf(seed, undefined, seed % 5 < 3);
  // A change of users takes many round trips, and the other clients only keep the moves busy.
  const delayMs = usual.delayMs > 3 ? 1 : usual.delayMs;
  return { ...usual, delayMs, thinkMs: 6 * usual.thinkMs, sharesUsers: true };
}
