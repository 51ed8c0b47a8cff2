/** Logs this node's role changes, and warns when it loses leadership unexpectedly. */
import type { Logger } from '../../log.js';
import type { RoleChange } from '../../raft/effects.js';
import type { RaftDriver } from './raft-driver.js';

type Driver = Pick<RaftDriver, 'core' | 'wasTransferring'>;

export class RoleLog {
  private previous: RoleChange | null = null;

  constructor(private readonly logger: Pick<Logger, 'info' | 'warn'>) {}

  changed(change: RoleChange, driver: Driver): void {
    const { previous } = this;
    this.previous = change;
    const hasSteppedDown = previous?.role === 'leader' && change.role !== 'leader';
    const reason = hasSteppedDown ? unplannedReason(previous, change, driver) : null;
    if (reason !== null) {
      this.logger.warn({ ...change, reason }, 'stepped down as leader');
      return;
    }
    const planned = previous && plannedReason(previous, change, driver);
    const fields = planned === null ? { ...change } : { ...change, reason: planned };
    this.logger.info(fields, describe(previous, change));
  }
}

/** Explains a change that isn't an unplanned step-down. Returns null if it wasn't requested. */
function plannedReason(previous: RoleChange, change: RoleChange, { core }: Driver): string | null {
  const { voters } = core.configuration;
  if (previous.role === 'leader' && change.role !== 'leader') {
    return voters.includes(core.id) ? 'handed over leadership' : 'no longer a voter';
  }
  // With several voters, a follower normally becomes a pre-candidate first, for the pre-vote. It
  // only becomes a candidate directly if the leader has asked it to take over.
  const isAsked = previous.role === 'follower' && change.role === 'candidate' && voters.length > 1;
  return isAsked ? 'the leader asked this node to take over' : null;
}

/** Returns null if the leader stepped down on purpose, for a transfer or its own removal. */
function unplannedReason(previous: RoleChange, change: RoleChange, driver: Driver): string | null {
  const { core, wasTransferring } = driver;
  if (!core.configuration.voters.includes(core.id)) return null;
  if (change.term === previous.term) return 'lost contact with a majority of the voters';
  if (wasTransferring) return null;
  return change.leader === null
    ? 'another node started a newer term'
    : `${change.leader} was elected in a newer term`;
}

function describe(previous: RoleChange | null, { role, leader }: RoleChange): string {
  if (role !== previous?.role) return `became ${role}`;
  if (role === 'leader' || role.endsWith('candidate')) return `still ${role} in a new term`;
  return leader === null ? 'waiting for a leader' : `following ${leader}`;
}
