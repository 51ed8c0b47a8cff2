/**
 * Decides whether this leader accepts a write now. A refusal is sent before anything was done, so
 * clients can safely retry.
 */

import type { Refusal } from '../../group/group.js';
import type { Args } from '../../resp/args.js';
import {
  CHARGE_OVERHEAD_BYTES,
  capacityLevel,
  mayGrow,
  resultFits,
} from '../../statemachine/api/admission.js';
import { execSpec, forEachQueued, specByOpcode } from '../../statemachine/api/commands.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import { nodeLimits } from '../limits.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { Hooks } from './hooks.js';

export interface AdmissionOptions {
  readonly consensus: Pick<Consensus, 'core'>;
  readonly state: Pick<AppliedState, 'machine' | 'loading'>;
  readonly level: Pick<ClusterLevel, 'own' | 'writeRefusal'>;
  /** True while leadership is being transferred or is in doubt. Operations wait then. */
  readonly isHeld: () => boolean;
  readonly hooks: Pick<Hooks, 'gates'>;
  /**
   * True if this leader has applied the limits and all changes of users that earlier leaders
   * acknowledged, and knows the time of the log.
   */
  readonly settingsApplied: () => boolean;
}

export class Admission {
  constructor(private readonly options: AdmissionOptions) {}

  write(spec: SpecBase, args: Args, database = 0): Refusal | null {
    const { state, level } = this.options;
    const isUpgrading = state.machine.level !== level.own;
    const refusal = this.anyWrite() ?? (isUpgrading ? level.writeRefusal(spec, args) : null);
    if (refusal !== null) return refusal;
    const { gates } = this.options.hooks;
    for (let at = 0; at < gates.length; at++) if (gates[at]!.holds(spec, args)) return 'overloaded';
    return this.memory(spec, args, database);
  }

  /** Checks a batch of a follower, whose commands are not read here. */
  batch(): Refusal | null {
    const isGated = this.options.hooks.gates.some(({ mayHold }) => mayHold);
    return this.anyWrite() ?? (isGated ? 'overloaded' : null);
  }

  /** Returns the reason why this node logs no write now, whatever the command is. */
  private anyWrite(): Refusal | null {
    const { core } = this.options.consensus;
    if (this.options.state.loading) return 'loading';
    if (core === null) return 'no-leader';
    if (core.role !== 'leader') return core.leader === null ? 'no-leader' : 'not-leader';
    // Commands that only an older version of the users allowed must not be logged. In a new
    // cluster, its limits and level must be logged first.
    if (!this.options.settingsApplied()) return 'overloaded';
    if (this.options.isHeld()) return 'overloaded';
    const full = core.transferring || core.uncommittedBytes >= nodeLimits.uncommittedBytesMax;
    return full ? 'overloaded' : null;
  }

  /** Checks memory before the command is logged. Apply refuses only what cannot be stored. */
  memory(spec: SpecBase, args: Args, database: number): Refusal | null {
    const { keyspace, sessions } = this.options.state.machine;
    if (keyspace.capacity.isTooLarge(args.byteLength)) {
      // An earlier attempt of this very write may have taken the space. Its answer is repeated.
      if (args.attempt === null || sessions.isOpen(args.attempt)) return 'too-large';
    }
    // The write may already have been done and then needs no memory. This is known only when it is
    // applied.
    if (args.attempt !== null) return null;
    const isFull =
      !keyspace.canMakeRoom() ||
      (keyspace.level < capacityLevel && keyspace.capacity.earlyRefusal !== null);
    if ((!isFull && keyspace.maxmemory === 0) || !mayGrow(spec, args)) return null;
    if (isFull) return 'out-of-memory';
    const size = args.end(args.count - 1) - args.start(0) + CHARGE_OVERHEAD_BYTES;
    const fits = size <= keyspace.maxmemory && this.resultFits(spec, args, database);
    return fits ? null : 'too-large';
  }

  /** Checks the size of the result, because a short command can create a value that is too long. */
  private resultFits(spec: SpecBase, args: Args, database: number): boolean {
    const { machine } = this.options.state;
    if (spec !== execSpec) return resultFits(machine.presentContext(database), spec, args);
    let fits = true;
    forEachQueued(args, (opcode, queued, of) => {
      fits &&= resultFits(machine.presentContext(of), specByOpcode(opcode), queued);
    });
    return fits;
  }
}
