/** The log of denied commands and failed logins, newest first (Redis: ACL LOG). */

export interface AclEvent {
  readonly reason: 'command' | 'key' | 'channel' | 'auth';
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** The name of the command, key or channel. */
  readonly object: string;
  readonly userName: string;
  /** The client in the format of CLIENT INFO. */
  readonly client: string;
}

export interface AclLogEntry extends AclEvent {
  readonly id: number;
  readonly count: number;
  readonly createdMs: number;
  readonly updatedMs: number;
}

/**
 * As in Redis, an event is merged with an equal one that is at most this old and among the newest
 * entries.
 */
const groupingMs = 60_000;
const groupingEntries = 10;

export class AclLog {
  private entries: AclLogEntry[] = [];
  private nextId = 0;
  /** Number of events by reason, including those that are no longer in the log. */
  readonly denied = { command: 0, key: 0, channel: 0, auth: 0 };

  constructor(private readonly entriesMax: () => number) {}

  note(event: AclEvent, nowMs: number): void {
    this.denied[event.reason]++;
    const at = this.entries.findIndex(
      (entry, position) => position < groupingEntries && isLike(entry, event, nowMs),
    );
    const [similar] = at < 0 ? [] : this.entries.splice(at, 1);
    const { id = this.nextId++, count = 0, createdMs = nowMs } = similar ?? {};
    this.entries.unshift({ ...event, id, count: count + 1, createdMs, updatedMs: nowMs });
    // Lowering the limit only trims the log at the next event.
    if (this.entries.length > this.entriesMax()) this.entries.length = this.entriesMax();
  }

  newest(count: number): readonly AclLogEntry[] {
    return this.entries.slice(0, count);
  }

  clear(): void {
    this.entries = [];
  }
}

function isLike(entry: AclLogEntry, event: AclEvent, nowMs: number): boolean {
  return (
    entry.reason === event.reason &&
    entry.context === event.context &&
    entry.object === event.object &&
    entry.userName === event.userName &&
    nowMs - entry.updatedMs <= groupingMs
  );
}
