/**
 * The parts of the Raft group of a leader, with a driver whose proposals a test accepts or refuses.
 */

import { newestLevel } from '../../src/levels.js';
import { KeyLosses } from '../../src/node/consensus/key-losses.js';
import type { RaftDriver } from '../../src/node/consensus/raft-driver.js';
import { SlowEntries } from '../../src/node/consensus/slow-entries.js';
import { ClusterView } from '../../src/node/members/cluster-view.js';
import { NodeParts } from '../../src/node/node-parts.js';
import { Applier, type ApplierOptions } from '../../src/node/operations/applier.js';
import type { ReadConsistency } from '../../src/node/operations/read-path.js';
import { ClusterLevel } from '../../src/node/shared-settings/cluster-level.js';
import { Arrivals } from '../../src/node/time/arrivals.js';
import { LogClock } from '../../src/node/time/log-clock.js';
import type { Proposal } from '../../src/raft/proposal.js';
import { nodeConfig } from '../../src/settings/node-config.js';
import { Settings } from '../../src/settings/settings.js';
import { StateMachine } from '../../src/statemachine/state-machine.js';
import type { FakeClock } from './fake-clock.js';

/** The first settings of a cluster. No cluster accepts writes without them. */
const firstSettings = [['maxmemory-policy', 'allkeys-tlru']] as const;

const given = (settings: Readonly<Record<string, string>>) =>
  Object.entries(settings).map(([name, value]) => ({ name, value, from: 'a test' }));

export interface LeaderGroup extends Pick<NodeParts, keyof NodeParts> {
  readonly applier: Applier;
}

export function leaderGroup(
  clock: FakeClock,
  propose: (data: Uint8Array) => Proposal,
  readConsistency: ReadConsistency = 'linearizable',
  more: {
    readonly leaseValid?: () => boolean;
    readonly askRound?: () => void;
    readonly onApplied?: ApplierOptions['onApplied'];
  } = {},
): LeaderGroup {
  const logClock = new LogClock(clock, () => clock.wallMs());
  logClock.start(clock.wallMs());
  const parts: NodeParts = new NodeParts({
    detectedMemory: { hardBytes: 2 ** 40, innermostBytes: 2 ** 40, heapBytes: 2 ** 32 },
    readFreeBytes: async () => Number.POSITIVE_INFINITY,
    plainTextPeers: () => 0,
    secondSecretPeers: () => [],
    peerRefusals: () => [],
    clockAheadMs: () => 0,
    self: 'n1',
    clusterId: () => null,
    clock,
    logClock,
    randomU32: () => 0,
    view: new ClusterView(nodeConfig(given({ id: 'n1', 'data-dir': 'd' }))),
    level: new ClusterLevel({
      risesByItself: () => true,
      self: 'n1',
      oldest: 1,
      own: newestLevel(),
      levelOf: () => null,
      leads: () => true,
      configuration: () => null,
      logged: () => parts.group.level,
      clock,
    }),
    settings: new Settings(given({ 'read-consistency': readConsistency })),
    sendApplication: () => false,
  });
  parts.leaseReads.mayRun = more.leaseValid ?? (() => false);
  const core = { role: 'leader', leader: 'n1', uncommittedBytes: 0, transferring: false };
  const asks = { act: more.askRound, requestRead: more.askRound };
  const driver = { core, propose, ...asks, hasAppliedCurrentTerm: true, wake: () => {} };
  parts.consensus.driver = driver as unknown as RaftDriver;
  parts.state.replace(new StateMachine(undefined, 0, firstSettings));
  parts.state.loading = false;
  const logger = { info: () => {}, warn: () => {} };
  const applier = new Applier({
    isHeld: () => false,
    ...parts,
    logClock,
    clock,
    slowEntries: new SlowEntries({ clock, logStore: {}, logger }),
    keyLosses: new KeyLosses({ ...parts, logger, replayThrough: 0, onMostLost: () => {} }),
    arrivals: new Arrivals(),
    onApplied: more.onApplied ?? (() => {}),
    replayThrough: 0,
    loadedThrough: 0,
    onCheck: () => {},
  });
  return Object.assign(parts, { applier });
}
