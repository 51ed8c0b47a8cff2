/** Holds FT.AGGREGATE results that clients read page by page. Cursors are local to this node. */
import type { Clock, Random } from '../../../ports.js';
import type { Table } from '../run/table.js';
import { SearchError } from '../search-error.js';
import type { SearchIndex } from './search-index.js';

export interface Cursor {
  readonly index: SearchIndex;
  readonly user: { readonly name: string; readonly deleted: boolean };
  readonly table: Table;
  readonly idleMsMax: number;
  /** The index of the next row to return. `count` is the number of rows per reply. */
  at: number;
  count: number;
}

/** The fixed memory charge per cursor, which also limits the number of cursors. */
const CURSOR_OVERHEAD_BYTES = 8 * 1024;

const bytesOf = ({ table }: Cursor) => table.bytes + CURSOR_OVERHEAD_BYTES;

export class Cursors {
  bytes = 0;
  private readonly byId = new Map<number, { readonly cursor: Cursor; usedMs: number }>();

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly random: Random,
    private readonly bytesMax: () => number,
  ) {}

  get size(): number {
    return this.byId.size;
  }

  /** Returns the cursor's ID, which is random so that it isn't valid on another node or process. */
  add(cursor: Cursor): number {
    const limitBytes = Math.floor(this.bytesMax());
    if (bytesOf(cursor) > limitBytes) {
      throw new SearchError(
        `ERR a cursor holds at most ${limitBytes} bytes: ask for fewer keys or fields`,
      );
    }
    if (this.bytes + bytesOf(cursor) > limitBytes) {
      throw new SearchError('TRYAGAIN too many cursors are open at this node: read or delete some');
    }
    let id = 1 + this.random.bytes(6).readUIntBE(0, 6);
    while (this.byId.has(id)) id++;
    this.byId.set(id, { cursor, usedMs: this.clock.monotonicMs() });
    this.bytes += bytesOf(cursor);
    return id;
  }

  /** Returns a cursor and resets its idle timer, or null unless the index and the user match. */
  use(id: number, index: SearchIndex, user: Cursor['user']): Cursor | null {
    const open = this.byId.get(id);
    if (open?.cursor.index !== index) return null;
    if (open.cursor.user.deleted || open.cursor.user.name !== user.name) return null;
    open.usedMs = this.clock.monotonicMs();
    return open.cursor;
  }

  delete(id: number): void {
    this.bytes -= bytesOf(this.byId.get(id)!.cursor);
    this.byId.delete(id);
  }

  /** Deletes the cursors that were idle for too long, or whose index or user is gone. */
  expire(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [id, { cursor, usedMs }] of this.byId) {
      const isOrphan = cursor.index.isDropped || cursor.user.deleted;
      if (isOrphan || nowMs - usedMs >= cursor.idleMsMax) this.delete(id);
    }
  }
}
