/** Reads the reply of TGCACHE EDITS, which src/features/exporting/README.md describes. */
import type { Reply } from '../../resp/reply.js';

export interface Edit {
  /**
   * What the change is: a key's full state (`string`, `dump`, or `gone` if it was deleted),
   * commands that modify the key (`edit`), or a flush.
   */
  readonly form: 'string' | 'dump' | 'gone' | 'edit' | 'flushdb' | 'flushall';
  /** The log index that this edit brings the key up to. */
  readonly index: number;
  readonly database: number;
  /** Unix time in ms at which the key expires, or 0. */
  readonly due: string;
  readonly isBlessed: boolean;
  readonly key: Buffer;
  readonly value: Reply;
}

export interface EditBatch {
  /** The position to pass to the next TGCACHE EDITS call. */
  readonly position: string;
  /** All changes up to this log index were read. */
  readonly index: number;
  /** True if the batch reaches the last change that was acknowledged before the request. */
  readonly isComplete: boolean;
  readonly edits: readonly Edit[];
}

export function readBatch(reply: Reply): EditBatch {
  const [next, complete, ...items] = reply as readonly Reply[];
  const position = String(next);
  // The position ends with a log index. If `-NUMBER` follows, that entry was only partly read.
  const [, index, changeNumber] = /:(\d+)(-\d+)?$/.exec(position)!;
  const edits = (items as readonly (readonly Reply[])[]).map(([line, key, value]): Edit => {
    const [form, at, database, due, ...marks] = String(line).split(' ');
    const numbers = { index: Number(at), database: Number(database) };
    const facts = { due: due!, isBlessed: marks.includes('blessed') };
    return { form: form as Edit['form'], ...numbers, ...facts, key: key as Buffer, value: value! };
  });
  const isComplete = String(complete) === '1';
  return {
    position,
    index: Number(index) - (changeNumber === undefined ? 0 : 1),
    isComplete,
    edits,
  };
}

/**
 * Prevents changes from being applied twice. A key's full state can be newer than edits that arrive
 * after it, and those edits must be dropped because the state already includes them.
 */
export class SentStates {
  /** For each database and key, the log index of the state sent. Cleared once we catch up. */
  private readonly indexes = new Map<number, Map<string, number>>();

  /** Returns the edits that still need to be sent. Call it for every batch, in order. */
  newIn({ edits, isComplete }: EditBatch): Edit[] {
    const fresh = edits.filter((edit) => this.isNew(edit));
    if (isComplete) this.indexes.clear();
    return fresh;
  }

  private isNew({ form, index, database, key }: Edit): boolean {
    const { indexes } = this;
    if (form === 'flushall') indexes.clear();
    if (form === 'flushdb') indexes.delete(database);
    if (form === 'flushall' || form === 'flushdb') return true;
    const ofKeys = indexes.get(database) ?? new Map<string, number>();
    const name = key.toString('latin1');
    if (form === 'edit') return index > (ofKeys.get(name) ?? 0);
    indexes.set(database, ofKeys.set(name, index));
    return true;
  }
}
