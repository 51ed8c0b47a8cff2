/** The in-memory implementation of UndoFiles. */
import type { UndoSpan, UndoStore } from '../../../src/ports.js';

export class MemoryUndoStore implements UndoStore {
  readonly files = new Map<UndoSpan, Buffer>();
  free = Number.POSITIVE_INFINITY;

  async list(): Promise<UndoSpan[]> {
    return [...this.files.keys()];
  }

  async write(span: UndoSpan, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = [];
    for await (const piece of pieces) all.push(piece);
    this.files.set(span, Buffer.concat(all));
  }

  async *read(span: UndoSpan, fromByte = 0): AsyncGenerator<Uint8Array> {
    yield this.files.get(span)!.subarray(fromByte);
  }

  async keepOnly(spans: readonly UndoSpan[]): Promise<void> {
    for (const span of this.files.keys()) if (!spans.includes(span)) this.files.delete(span);
  }

  async freeBytes(): Promise<number> {
    return this.free;
  }
}
