/** Derives from a seed what is decided before the run: clusters, links, limits and faults. */
import { linkLimits } from '../../../../src/features/links/limits.js';
import { limits } from '../../../../src/limits.js';
import { consistencies, stream } from '../profile.js';

export const linkedFaults = [
  ...(['cut', 'cut', 'reset', 'crash', 'crash', 'crash-leader', 'crash-region'] as const),
  ...(['stop', 'pause-leader', 'isolate-leader', 'move', 'move', 'move', 'force'] as const),
  ...([
    'flush',
    'pause-link',
    'copy-link',
    'remove-link',
    'remove-link',
    'repoint',
    'force',
  ] as const),
] as const;

/** A fault as plain data, like those of the other simulator (faults.ts). */
export interface LinkedFault {
  readonly number: number;
  readonly atMs: number;
  readonly kind: (typeof linkedFaults)[number];
  readonly region: number;
  readonly other: number;
  readonly node: number;
  readonly prefix: number;
  readonly forMs: number;
  readonly amount: number;
}

export interface LinkedProfile {
  readonly seed: number;
  /** Number of nodes in each cluster. */
  readonly sizes: readonly number[];
  /** Whether each cluster has links from all others, or only from the one before it. */
  readonly isMesh: boolean;
  /** The linked prefixes, each with the number of its first home. */
  readonly prefixes: readonly (readonly [prefix: string, home: number])[];
  /** The settings of the nodes of each cluster. */
  readonly settings: readonly Readonly<Record<string, string>>[];
  /** True if a cluster may evict keys. */
  readonly isEvicting: boolean;
  readonly snapshotBytes: number;
  readonly limits: Readonly<Record<string, number>>;
  /** The maximum delay in ms from each cluster to each other one. */
  readonly delaysMs: readonly (readonly number[])[];
  readonly writers: number;
  readonly thinkMs: number;
  readonly faultsMs: number;
  readonly faults: readonly LinkedFault[];
}

export function linkedProfileOf(seed: number, reads = consistencies): LinkedProfile {
  const random = stream(seed, 30);
  const pick = <T>(...values: readonly T[]) => values[random(values.length)]!;
  const count = pick(2, 3, 3);
  const sizes = Array.from({ length: count }, () => pick(1, 1, 3));
  const isEvicting = random(5) === 0;
  const faultsMs = 4000;
  return {
    seed,
    sizes,
    isMesh: random(2) === 0,
    prefixes: [
      ['a:', 0],
      ['b:', random(count)],
    ],
    settings: sizes.map(() => ({
      'election-timeout-ms': '100',
      'heartbeat-interval-ms': '20',
      'read-consistency': pick(...reads),
      'maxmemory-policy': 'allkeys-tlru',
      ...(isEvicting && random(2) === 0 ? { maxkeys: String(10 + random(20)) } : {}),
    })),
    isEvicting,
    snapshotBytes: pick(2000, 20_000, 1_000_000),
    limits: {
      // Each start of a node would allocate memory for a long history.
      keyHistoryChangesMax: 16,
      linkSegmentBytes: pick(200, 2000, 20_000),
      linkSegmentsInMemory: pick(1, 4, linkLimits.linkSegmentsInMemory),
      linkLogBytesMax: pick(4000, 1_000_000),
      linkMembersMax: pick(2, limits.linkMembersMax),
      linkBatchKeysMax: pick(1, 10, linkLimits.linkBatchKeysMax),
      linkBatchBytesMax: pick(500, limits.linkBatchBytesMax),
      linkSmallValueBytes: pick(50, 300),
      linkBatchesInFlight: pick(1, 4),
      linkWholeBytesPerMs: pick(1, linkLimits.linkWholeBytesPerMs),
      keyScanRecordsBetweenChecks: pick(1, limits.keyScanRecordsBetweenChecks),
      logTailBytes: pick(0, 2000),
      logWindowBytesMax: pick(2000, 200_000),
    },
    delaysMs: sizes.map(() => sizes.map(() => pick(2, 10, 40, 150))),
    writers: 2,
    thinkMs: 5 + random(20),
    faultsMs,
    faults: Array.from({ length: 2 + random(9) }, (_, number) => ({
      number,
      atMs: random(faultsMs),
      kind: linkedFaults[random(linkedFaults.length)]!,
      region: random(count),
      other: random(count),
      node: random(16),
      prefix: random(2),
      forMs: pick(random(100), random(600), random(3000)),
      amount: random(1000),
    })),
  };
}
