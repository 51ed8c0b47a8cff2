/** What the parts that take, keep and send snapshots need from the rest of the node. */
import type { Logger } from '../../log.js';
import type { Clock, LogStore, SnapshotStore, Transport } from '../../ports.js';
import type { GroupId } from '../../raft/types.js';
import type { Keyspace } from '../../statemachine/api/keys.js';
import type { StateView } from '../../statemachine/state-machine.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import type { SnapshotSpaceOptions } from './snapshot-space.js';
import type { UndoKeeper } from './undo-keeper.js';

export interface SnapshotOptions {
  readonly groupId: GroupId;
  readonly driver: RaftDriver;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
  readonly undo: Pick<UndoKeeper, 'stage' | 'copiedBytes' | 'earliest' | 'disputedIndexes'>;
  /** Returns the total time spent applying slow entries, such as long scripts. */
  readonly slowMs: () => number;
  readonly space: SnapshotSpaceOptions['space'];
  readonly transport: Transport;
  readonly clock: Clock;
  /** Opens a view of the state at the newest applied index. */
  readonly openView: () => StateView;
  /** Returns the approximate size of such a view. */
  readonly stateBytes: () => number;
  readonly keyspace: () => Pick<Keyspace, 'workOwed' | 'maxmemory' | 'isReleased'> & {
    readonly stats: Pick<Keyspace['stats'], 'snapshotBytes' | 'allocatedBytes' | 'cowBytesTotal'>;
  };
  /** Returns the memory that a view which is opened now may take. */
  readonly cowBytesMax: () => number;
  /** Returns the number of writes that have changed a key, which never decreases. */
  readonly changes: () => number;
  /** Returns the size of the log after which a snapshot is due. */
  readonly thresholdBytes: () => number;
  /** Size of the newest snapshot in the data directory, or 0 if there is none. */
  readonly loadedBytes: number;
  /** Returns true while the log from before this start is being applied. */
  readonly isLoading: () => boolean;
  /**
   * Returns true while this node's data is known to be wrong, so its snapshots must not be sent.
   */
  readonly isWrong: () => boolean;
  /** Called if the stored snapshot is damaged. */
  readonly onDamage: (error: Error) => void;
  readonly logger: Pick<Logger, 'info'>;
  readonly onError: (what: string, error: unknown) => void;
}
