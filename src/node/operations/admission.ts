/**
 * Decides whether a leader that is able to write accepts a particular command. A refusal comes
 * before anything is logged, so the client can safely retry.
 */

import type { Refusal } from '../../group/group.js';
import type { Args } from '../../resp/args.js';
import {
  CHARGE_OVERHEAD_BYTES,
  mayExceedArguments,
  needsFreeSpace,
  resultFits,
} from '../../statemachine/api/admission.js';
import {
  execSpec,
  forEachQueued,
  hasQueued,
  specByOpcode,
} from '../../statemachine/api/commands.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { Hooks } from './hooks.js';
import type { SpaceAdmission } from './space-admission.js';

export interface AdmissionOptions {
  readonly state: Pick<AppliedState, 'machine'>;
  readonly level: Pick<ClusterLevel, 'own' | 'writeRefusal'>;
  readonly hooks: Pick<Hooks, 'gates'>;
  readonly space: Pick<SpaceAdmission, 'write'>;
}

export class Admission {
  constructor(private readonly options: AdmissionOptions) {}

  write(spec: SpecBase, args: Args, database = 0): Refusal | null {
    const { state, level } = this.options;
    const isUpgrading = state.machine.level !== level.own;
    const refusal = isUpgrading ? level.writeRefusal(spec, args) : null;
    if (refusal !== null) return refusal;
    const { gates } = this.options.hooks;
    for (let at = 0; at < gates.length; at++) if (gates[at]!.holds(spec, args)) return 'held-write';
    return this.memory(spec, args, database) ?? this.options.space.write(spec, args);
  }

  /** Checks a batch that a follower has forwarded. */
  batch(): Refusal | null {
    const isGated = this.options.hooks.gates.some(({ mayHold }) => mayHold);
    return isGated ? 'held-write' : null;
  }

  /**
   * Checks memory before the command is logged. Once logged, it is only refused for lack of memory
   * if it can't be stored at all.
   */
  memory(spec: SpecBase, args: Args, database: number): Refusal | null {
    const { keyspace, sessions } = this.options.state.machine;
    if (keyspace.capacity.isTooLarge(args.byteLength)) {
      // An earlier attempt at this TGCACHE ONCE write may have taken the space. So only refuse the
      // write if its session has no reply for it yet, and otherwise let it fetch that reply.
      if (args.attempt === null || sessions.isOpen(args.attempt)) return 'too-large';
    }
    // A TGCACHE ONCE write may be a retry of one that succeeded. It then needs no memory, and
    // refusing it would wrongly report that nothing happened. Only applying it can tell.
    if (args.attempt !== null) return null;
    const isFull = !keyspace.limits.canMakeRoom();
    if (!isFull && keyspace.maxmemory === 0) return null;
    if (!needsFreeSpace(spec, args, keyspace.level)) return null;
    if (isFull) return 'out-of-memory';
    const size = args.end(args.count - 1) - args.start(0) + CHARGE_OVERHEAD_BYTES;
    const fits = size <= keyspace.maxmemory && this.resultFits(spec, args, database);
    return fits ? null : 'too-large';
  }

  /** Checks the result's size, because a short command can create a value that is too large. */
  private resultFits(spec: SpecBase, args: Args, database: number): boolean {
    const { machine } = this.options.state;
    if (spec !== execSpec) return resultFits(machine.presentContext(database), spec, args);
    // Only decode a transaction if a command in it can create a value larger than its arguments.
    if (!hasQueued(args, (opcode) => mayExceedArguments(specByOpcode(opcode)))) return true;
    let fits = true;
    forEachQueued(args, (opcode, queued, queuedDatabase) => {
      fits &&= resultFits(machine.presentContext(queuedDatabase), specByOpcode(opcode), queued);
    });
    return fits;
  }
}
