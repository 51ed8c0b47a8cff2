/**
 * The `stale` workload checks the two guarantees for reads after READONLY with `replica-reads
 * local`. A connection never sees a counter go backwards, and no value is staler than
 * `max-staleness-ms`.
 */
import type { HostPort } from '../src/net/host-port.js';
import { Connection } from './connection.js';
import { Recorder } from './recorder.js';
import { makeClients, type Workload, type WorkloadContext } from './workload.js';

/**
 * The most that a value may be out of date. Its age runs from the acknowledgement of a write that
 * it misses until the read is sent. Delays on a busy machine only make that shorter, so the check
 * needs no extra tolerance.
 */
const staleMsMax = 2000;
/**
 * A fault lasts longer than `staleMsMax`, so a node that is cut off has to stop serving reads
 * before the fault ends.
 */
export const staleReadSettings = ['replica-reads=local', `max-staleness-ms=${staleMsMax}`];
const readersPerNode = 2;

export function staleReads(context: WorkloadContext): Workload {
  const { cluster, phase } = context;
  const key = `stale:${phase}`;
  const [writer] = makeClients(context, 1) as [ReturnType<typeof makeClients>[number]];
  // Read from every address, including those of nodes that only join the cluster later.
  const readers = cluster.places.flatMap(({ id }) =>
    Array.from({ length: readersPerNode }, () => new Reader(cluster.address(id), id, key)),
  );
  /**
   * For each counter value, the time in ns at which its INCR was acknowledged, or Infinity if it
   * never was.
   */
  const acknowledged: number[] = [0];
  const wrong: string[] = [];
  let operations = 0;

  async function write(): Promise<void> {
    if (!(await writer.connect())) return;
    operations++;
    const outcome = await writer.exchange([['INCR', key]]);
    if (outcome.kind !== 'done') return;
    const number = Number(outcome.replies[0]);
    while (acknowledged.length < number) acknowledged.push(Number.POSITIVE_INFINITY);
    acknowledged[number] = Recorder.now();
  }

  function judge(reader: Reader, value: number, before: number, askedAt: number): void {
    operations++;
    if (value < before) wrong.push(`stale: ${reader.node} went from ${before} back to ${value}`);
    // The oldest write that the read has missed determines its age.
    const missed = acknowledged.slice(value + 1).find((at) => at < Number.POSITIVE_INFINITY);
    const ageMs = missed === undefined ? 0 : (askedAt - missed) / 1e6;
    if (ageMs > staleMsMax) {
      wrong.push(`stale: ${reader.node} gave ${value}, outdated ${Math.round(ageMs)} ms ago`);
    }
  }

  return {
    name: 'stale',
    steps: [write, ...readers.map((reader) => () => reader.read(judge))],
    unrecorded: () => operations,
    check: async () => wrong,
    close: () => {
      writer.close();
      for (const reader of readers) reader.close();
    },
  };
}

class Reader {
  private connection: Connection | null = null;
  private last = 0;

  constructor(
    private readonly address: HostPort,
    readonly node: string,
    private readonly key: string,
  ) {}

  async read(
    judge: (reader: Reader, value: number, before: number, askedAt: number) => void,
  ): Promise<void> {
    if (this.connection === null || this.connection.isClosed) {
      this.connection = await Connection.open(this.address);
      this.last = 0;
      if ((await this.connection?.ask([['READONLY']])) == null) return;
    }
    const askedAt = Recorder.now();
    const [reply] = (await this.connection?.ask([['GET', this.key]])) ?? [];
    if (typeof reply !== 'string' && reply !== null) return;
    const value = Number(reply ?? 0);
    judge(this, value, this.last, askedAt);
    this.last = value;
  }

  close(): void {
    this.connection?.close();
  }
}
