/** Warns before the data of a node that a check has put out becomes a backup or a new cluster. */
import { isNodeOut, parseVerification, verificationSetting } from '../../group/verification.js';
import type { Trust } from '../../ports.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

export interface CheckedDirectory {
  readonly clusterId: string | null;
  readonly incarnation: string;
  readonly trust: Trust;
}

/** Returns null unless this state of the directory, or a later one, was found to differ. */
export function outWarning(machine: StateMachine, directory: CheckedDirectory): string | null {
  const last = parseVerification(machine.clusterSetting(verificationSetting), directory.clusterId);
  if (!isNodeOut(last, directory.incarnation, directory.trust.wrongIndex)) return null;
  return (
    'Warning: a check found that the data of this node differed from that of the majority, so ' +
    'values may be wrong. Use the directory or a backup of another node if you have one'
  );
}
