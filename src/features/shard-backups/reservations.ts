/**
 * The producer's part in a backup of all shards. The node keeps itself free to start a snapshot at
 * any time, and then opens a view of its state while the leaders hold writes.
 */
import type { BackupReservation } from '../../group/group-report.js';
import { loadingError } from '../../group/refusals.js';
import type { Client } from '../../server/clients/client.js';
import type { Server } from '../../server/server.js';
import { tooManyBackups } from '../backups/backup-command.js';
import type { Backups } from '../backups/backups.js';
import { backupLimits } from '../backups/limits.js';
import { ShardError, type ShardLog } from '../shards/shard-log.js';
import { shardBackupLimits } from './limits.js';

interface ReservationParts extends Pick<Server, 'report' | 'clock'> {
  readonly log: ShardLog;
  readonly transfers: Backups;
}

interface Reserved {
  readonly reservation: BackupReservation;
  readonly cancelTimer: () => void;
}

export class Reservations {
  private readonly all = new Map<Client, Reserved>();

  constructor(private readonly parts: ReservationParts) {}

  /** Makes or renews the reservation of a client. Returns whether a snapshot can begin now. */
  prepare(client: Client): boolean {
    const { report, clock, transfers } = this.parts;
    this.forget(client);
    if (!transfers.hasRoomFor(client) || this.all.size >= backupLimits.backupsMax) {
      throw new ShardError(tooManyBackups);
    }
    const reservation = report.reserveBackup();
    if (reservation === null) throw new ShardError(loadingError);
    const cancelTimer = clock.after(shardBackupLimits.reservationMs, () => this.forget(client));
    this.all.set(client, { reservation, cancelTimer });
    return reservation.isReady;
  }

  /**
   * Starts a backup that contains everything acknowledged before this call, and nothing that is
   * logged after it resolves. The client reads it with TGCACHE BACKUP NEXT.
   */
  async capture(client: Client): Promise<void> {
    const { log, transfers } = this.parts;
    await log.catchUp();
    const reserved = this.all.get(client);
    if (reserved === undefined) throw new ShardError('TRYAGAIN this node was not prepared');
    const captured = transfers.hasRoomFor(client) ? await reserved.reservation.capture() : null;
    if (captured === null) throw new ShardError('TRYAGAIN another snapshot or backup has begun');
    transfers.begin(client, captured.opened);
    // The client may have disconnected while we were waiting.
    if (this.all.get(client) !== reserved) transfers.forget(client);
    this.forget(client);
  }

  forget(client: Client): void {
    const reserved = this.all.get(client);
    this.all.delete(client);
    reserved?.cancelTimer();
    reserved?.reservation.end();
  }
}
