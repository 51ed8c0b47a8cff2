/** Provides the facts from which read-path.ts chooses the path of the current read. */

import type { Refusal, SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { Args } from '../../resp/args.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { CurrentStatus } from './current-status.js';
import type { Freshness } from './freshness.js';
import type { LeaseReads } from './lease-reads.js';
import type { OperationQueue } from './operation-queue.js';
import type { ReadBatch } from './read-batch.js';
import type { ReadConsistency, ReadFacts } from './read-path.js';

export interface CurrentReadFactsOptions {
  readonly state: Pick<AppliedState, 'machine'>;
  readonly consensus: Pick<Consensus, 'isLeader'>;
  readonly level: Pick<ClusterLevel, 'own' | 'refusal'>;
  readonly freshness: Pick<Freshness, 'isWithin'>;
  readonly queue: Pick<OperationQueue, 'waiting'>;
  readonly readBatch: Pick<ReadBatch, 'isBehind'>;
  readonly status: CurrentStatus;
  readonly forwards: (origin: Origin) => boolean;
  readonly leaseReads: Pick<LeaseReads, 'mayRun'>;
  readonly readConsistency: () => ReadConsistency;
  readonly replicaReads: () => string;
  readonly maxStalenessMs: () => string;
}

/** One object serves all reads, because each path is chosen before the next read arrives. */
export class CurrentReadFacts implements ReadFacts {
  private origin!: Origin;
  private spec!: KeyspaceSpec | SessionReadSpec;
  private args!: Args;

  constructor(private readonly options: CurrentReadFactsOptions) {}

  /** Points this object at a new read, and returns it. */
  of(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): ReadFacts {
    this.origin = origin;
    this.spec = spec;
    this.args = args;
    return this;
  }

  get status(): ReadFacts['status'] {
    return this.options.status.get();
  }

  get isLeader(): boolean {
    return this.options.consensus.isLeader;
  }

  get consistency(): ReadConsistency {
    return this.isAlwaysConfirmed ? 'linearizable' : this.options.readConsistency();
  }

  get hasLease(): boolean {
    return this.options.leaseReads.mayRun(this.spec, this.args, this.origin.database);
  }

  get acceptsStale(): boolean {
    if (!this.origin.stale || this.isAlwaysConfirmed) return false;
    return this.options.replicaReads() === 'local';
  }

  private get isAlwaysConfirmed(): boolean {
    return this.spec.kind === 'session-read' && this.spec.isAlwaysConfirmed === true;
  }

  get isFresh(): boolean {
    return this.options.freshness.isWithin(Number(this.options.maxStalenessMs()));
  }

  get precedesWrite(): boolean {
    return this.spec.kind === 'session-read' && this.spec.beforeWrite === true;
  }

  get forwards(): boolean {
    return this.options.forwards(this.origin);
  }

  get levelRefusal(): Refusal | null {
    const { state, level } = this.options;
    return state.machine.level === level.own ? null : level.refusal(this.spec, this.args);
  }

  get isBehindOthers(): boolean {
    return this.options.readBatch.isBehind(this.origin);
  }

  get hasWhatClientSaw(): boolean {
    return this.origin.seenIndex <= this.options.state.machine.appliedIndex;
  }

  get isFull(): boolean {
    return this.options.queue.waiting.isFull;
  }
}
