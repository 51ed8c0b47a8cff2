/** Collects the operations of all clients and checks them key by key. */
import { SimFailure } from './failure.js';
import { checkKey } from './linearizability.js';
import type { Operation } from './operations.js';
import { checkedHistories } from './undecided.js';

export class History {
  readonly operations: Operation[] = [];
  undecided = 0;
  nextProcess = 1;
  /** With `lease-all`, for how long after a miss a read may still return an evicted value. */
  evictedMsMax = 0;

  add(operation: Operation): Operation {
    this.operations.push(operation);
    return operation;
  }

  /** Removes an operation that certainly did not happen. */
  drop(operation: Operation): void {
    const at = this.operations.lastIndexOf(operation);
    if (at >= 0) this.operations.splice(at, 1);
  }

  check(): void {
    const byKey = new Map<string, Operation[]>();
    for (const operation of this.operations) {
      const list = byKey.get(operation.key);
      if (list === undefined) byKey.set(operation.key, [operation]);
      else list.push(operation);
    }
    for (const [key, operations] of byKey) this.checkKey(key, operations);
    checkedHistories.seeds++;
    checkedHistories.undecided += this.undecided;
  }

  private checkKey(key: string, all: readonly Operation[]): void {
    // A read without an answer provides no information.
    const operations = all.filter(({ kind, return: end }) => kind !== 'read' || end !== null);
    const verdict = checkKey(this.evictedMsMax === 0 ? operations : this.withLateReads(operations));
    if (verdict === 'undecided') this.undecided++;
    if (verdict !== 'not linearizable') return;
    throw new SimFailure(
      'linearizability',
      `key ${key} has ${operations.length} operations that no order explains`,
      printHistory(operations),
    );
  }

  /** Marks the evictions, and the reads that are early enough to return an evicted value. */
  private withLateReads(operations: readonly Operation[]): Operation[] {
    const misses = operations.filter(({ kind, result }) => kind === 'read' && result === null);
    return operations.map((each) => {
      if (each.kind === 'expire' && each.return === null) return { ...each, kind: 'evict' };
      if (each.kind !== 'read' || each.result === null) return each;
      const write = operations.find(({ kind, value }) => kind === 'write' && value === each.result);
      const writtenMs = write?.return ?? Number.POSITIVE_INFINITY;
      const isOld = (miss: Operation) =>
        miss.call > writtenMs && miss.return! < each.call - this.evictedMsMax;
      return misses.some(isOld) ? each : { ...each, kind: 'late-read' };
    });
  }
}

/** One line per operation. */
function printHistory(operations: readonly Operation[]): string {
  return [...operations]
    .sort((a, b) => a.call - b.call)
    .map(({ call, return: end, process, kind, value, expected, result }) =>
      [
        call.toFixed(2).padStart(9),
        (end === null ? '?' : end.toFixed(2)).padStart(9),
        `p${process}`.padEnd(5),
        kind.padEnd(7),
        value,
        expected,
        end === null ? '' : `-> ${result}`,
      ].join(' '),
    )
    .join('\n');
}
