/** Runs that have only certain kinds of faults, at regular intervals. */
import { generator } from '../../raft/support.js';
import { type Fault, type FaultKind, memberKinds } from './faults.js';
import type { Profile } from './profile.js';
import { type Report, simulate } from './simulation.js';

export interface Trouble {
  readonly kinds: readonly FaultKind[];
  readonly faults?: number;
  /** The strengths of the faults. By default they are random. */
  readonly amounts?: readonly number[];
  readonly profile?: Partial<Profile>;
  /** These replace some of the settings and limits that the seed has drawn. */
  readonly settings?: Profile['settings'];
  readonly limits?: Profile['limits'];
}

/** Many impatient clients. When a paused leader resumes, the others have already continued. */
export const busy = {
  voters: 3,
  spares: 0,
  clients: 8,
  thinkMs: 4,
  pipelineMax: 2,
  patienceMs: 60,
  loss: 0,
  delayMaxMs: 3,
  diskMs: 2,
} as const;

export function simulateTrouble(seed: number, trouble: Trouble): Promise<Report> {
  const change = (drawn: Profile): Profile => {
    const changesMembers = trouble.kinds.some((kind) => memberKinds.includes(kind));
    const olderNodes = changesMembers ? 0 : drawn.olderNodes;
    const profile = { ...drawn, calm: false, healAll: true, olderNodes, ...trouble.profile };
    // A trouble only uses `reloadable-tlru` if it asks for it, as it may add older nodes.
    const {
      maxkeys,
      'evict-prefixes': prefix,
      'maxmemory-policy': policy,
      ...settings
    } = profile.settings;
    const otherPolicy = (prefix === undefined ? policy : undefined) ?? 'allkeys-tlru';
    const eviction = profile.evicting
      ? { maxkeys: maxkeys ?? '6', 'maxmemory-policy': otherPolicy }
      : {};
    return {
      ...profile,
      settings: { ...settings, ...eviction, ...trouble.settings },
      limits: { ...profile.limits, ...trouble.limits },
      faults: plan(seed, trouble, profile.faultsMs),
    };
  };
  return simulate(seed, { change });
}

function plan(seed: number, trouble: Trouble, lengthMs: number): Fault[] {
  const random = generator(seed ^ 0x2545f491);
  const { kinds, amounts, faults = 12 } = trouble;
  return Array.from({ length: faults }, (_, number) => ({
    number,
    atMs: 300 + Math.floor((number * (lengthMs - 300)) / faults) + random(100),
    kind: kinds[number % kinds.length]!,
    node: random(64),
    other: random(64),
    forMs: 50 + random(400),
    amount: amounts?.[number % amounts.length] ?? random(1000),
  }));
}
