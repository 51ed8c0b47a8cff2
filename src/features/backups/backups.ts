/**
 * Tracks the backups that clients are downloading from this node with TGCACHE BACKUP. Each one
 * keeps a snapshot on disk until the client finishes, disconnects or times out.
 */
import { TgError } from '../../errors.js';
import type { GroupReport, OpenBackup } from '../../group/group-report.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Client } from '../../server/clients/client.js';
import { backupLimits } from './limits.js';

interface Transfer {
  /** Resolves to null if no snapshot could be written. */
  readonly opened: Promise<OpenBackup | null>;
  /** The next piece, if it was requested and not returned yet. */
  next: Promise<Uint8Array | null> | null;
  /** True once the client has read the last piece. */
  isRead: boolean;
  /** The monotonic time of the client's last request. */
  usedAtMs: number;
}

export interface BackupsParts {
  readonly report: Pick<GroupReport, 'openBackup'>;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
}

export class Backups {
  private readonly transfers = new Map<Client, Transfer>();

  constructor(private readonly parts: BackupsParts) {}

  /** Whether this client can begin a backup now. */
  hasRoomFor(client: Client): boolean {
    return this.transfers.has(client) || this.transfers.size < backupLimits.backupsMax;
  }

  /**
   * Begins a backup, by default of everything that is applied here. An earlier one of this client
   * ends.
   */
  begin(client: Client, opened = this.parts.report.openBackup()): void {
    this.forget(client);
    // Avoid an unhandled rejection. The client gets the error when it asks for the first piece.
    opened.catch(() => {});
    const usedAtMs = this.parts.clock.monotonicMs();
    this.transfers.set(client, { opened, next: null, isRead: false, usedAtMs });
  }

  /**
   * Returns the next piece, `wait` if it isn't ready yet, or null after the last one. Returns
   * undefined if this client hasn't started a backup.
   */
  async next(client: Client): Promise<Uint8Array | 'wait' | null | undefined> {
    const transfer = this.transfers.get(client);
    if (transfer === undefined) return undefined;
    transfer.usedAtMs = this.parts.clock.monotonicMs();
    transfer.next ??= pieceOf(transfer.opened);
    const piece = await this.orWait(transfer.next);
    if (piece === 'wait') return piece;
    transfer.next = null;
    transfer.isRead = piece === null;
    return piece;
  }

  /**
   * Resets a client's timeout. In a backup of all shards, a client may not read from this node for
   * a long time, while it downloads from the others. Returns false if it has no backup.
   */
  keep(client: Client): boolean {
    const transfer = this.transfers.get(client);
    if (transfer !== undefined) transfer.usedAtMs = this.parts.clock.monotonicMs();
    return transfer !== undefined;
  }

  /** Ends the backup of a client. Returns it if the client has read all of it, otherwise null. */
  async end(client: Client): Promise<OpenBackup | null> {
    const transfer = this.transfers.get(client);
    this.forget(client);
    return transfer?.isRead === true ? transfer.opened : null;
  }

  forget(client: Client): void {
    const transfer = this.transfers.get(client);
    this.transfers.delete(client);
    transfer?.opened.then(
      (backup) => backup?.close(),
      () => {},
    );
  }

  /** Called periodically. */
  tick(): void {
    const since = this.parts.clock.monotonicMs() - limits.backupSilenceMsMax;
    for (const [client, { usedAtMs }] of this.transfers) if (usedAtMs < since) this.forget(client);
  }

  private async orWait<T>(next: Promise<T>): Promise<T | 'wait'> {
    let cancel = () => {};
    const late = new Promise<'wait'>((resolve) => {
      cancel = this.parts.clock.after(backupLimits.backupAnswerMsMax, () => resolve('wait'));
    });
    return Promise.race([next, late]).finally(() => cancel());
  }
}

async function pieceOf(opened: Promise<OpenBackup | null>): Promise<Uint8Array | null> {
  const backup = await opened;
  if (backup === null) {
    throw new TgError(
      'STORAGE_FAILED',
      'the snapshot could not be written: see the log of this node',
    );
  }
  const { value, done } = await backup.pieces.next();
  return done === true ? null : value;
}
