/** Warns before a backup or a recovery uses the data of a node that failed a consistency check. */
import { isNodeOut, parseVerification, verificationSetting } from '../../group/verification.js';
import type { Trust } from '../../ports.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

export interface CheckedDirectory {
  readonly clusterId: string | null;
  readonly incarnation: string;
  /** The node's own record of consistency checks, such as the index at which its data was wrong. */
  readonly trust: Trust;
}

/** Returns a warning if a check found this state, or a later one, to be wrong. Otherwise null. */
export function outWarning(machine: StateMachine, directory: CheckedDirectory): string | null {
  const last = parseVerification(machine.clusterSetting(verificationSetting), directory.clusterId);
  if (!isNodeOut(last, directory.incarnation, directory.trust.wrongIndex)) return null;
  return (
    "Warning: a consistency check found that this node's data differed from the majority's, " +
    "so values may be wrong. Use another node's directory or backup if you have one"
  );
}
