/**
 * A client that writes hashes and reads them at any node, directly and by searches. A search counts
 * in the history as a read of each key. Two more keys change together, and must be found together.
 */
import { SimFailure } from './failure.js';
import type { Kind, Value } from './operations.js';
import { meaningOf } from './refusals.js';
import { type Command, ErrorReply, type Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { SimNode } from './sim-node.js';
import type { Recovered, WorkloadOptions } from './workload.js';

const keys = ['found:0', 'found:1', 'found:2'];
const pair = ['found:left', 'found:right'];
const schema = 'n NUMERIC parity TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2';
const create = `FT.CREATE found PREFIX 1 found: SCHEMA ${schema}`.split(' ');
/** Each of these finds all keys. */
const queries = ['@n:[0 +inf]', '@parity:{0|1}', '*=>[KNN 5 @v $q]'];
const searchOf = (query: string) => [
  'FT.SEARCH',
  'found',
  query,
  ...'RETURN 1 n PARAMS 2 q AAAA DIALECT 2 TIMEOUT 0'.split(' '),
];

export class SearchClient extends RoamingWorkload {
  /** Number of searches without a reply at each node. */
  private readonly waiting = new Map<SimNode, number>();
  private hasIndex = false;
  private written = 0;
  private searched = 0;

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  async finish(cluster: Recovered): Promise<Record<string, number>> {
    if (this.hasIndex) {
      const take = this.record('read', keys, '', (reply) => this.valuesIn(reply));
      take(await cluster.ask(searchOf('*')));
    }
    return { searched: this.searched };
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const node = this.randomNode();
    if (this.hasIndex) this.use(node);
    else {
      this.pool.ask(node, create, (reply) => {
        const isRefused = reply instanceof ErrorReply && reply.text !== 'Index already exists';
        if (isRefused) meaningOf(reply);
        else this.hasIndex = true;
      });
    }
    scheduler.after(random(30), () => this.act());
  }

  private use(node: SimNode): void {
    const { pool, options } = this;
    const key = keys[options.random(keys.length)]!;
    const n = this.written++;
    const put = (name: string): Command =>
      `HSET ${name} n ${n} parity ${n % 2} v AA${n % 10}A`.split(' ');
    const itself = (reply: Reply) => [reply as Value];
    // With more writes of unknown outcome, the check of a history could not try all orders.
    const open = options.history.operations.filter(
      (each) => each.key === key && each.kind !== 'read' && each.return === null,
    );
    const choice = open.length < 4 ? options.random(10) : 3 + options.random(7);
    // The same holds for searches that wait together.
    if (this.waiting.get(node) === 2) return;
    if (choice < 2)
      pool.ask(
        node,
        put(key),
        this.record('write', [key], `${n}`, () => []),
      );
    else if (choice === 2) pool.ask(node, ['DEL', key], this.record('del', [key], '', itself));
    else if (choice === 3)
      pool.ask(node, ['HGET', key, 'n'], this.record('read', [key], '', itself));
    else if (choice === 4) {
      pool.send(node, { commands: [['MULTI'], ...pair.map(put), ['EXEC']], take: () => {} });
    } else {
      const take = this.record('read', keys, '', (reply) => this.valuesIn(reply));
      const count = (more: number) => this.waiting.set(node, (this.waiting.get(node) ?? 0) + more);
      count(1);
      pool.ask(node, searchOf(queries[n % queries.length]!), (reply) => {
        count(-1);
        take(reply);
      });
    }
  }

  /** Adds an operation for each key, and returns the function that takes their reply. */
  private record(kind: Kind, names: string[], value: string, resultsOf: (reply: Reply) => Value[]) {
    const { history, scheduler } = this.options;
    const call = { process: history.nextProcess++, call: scheduler.now, kind, value, expected: '' };
    const operations = names.map((key) =>
      history.add({ ...call, key, return: null, result: null }),
    );
    return (reply: Reply) => {
      if (reply instanceof ErrorReply) {
        if (meaningOf(reply) === 'refused') for (const each of operations) history.drop(each);
        return;
      }
      const results = resultsOf(reply);
      for (const [nth, operation] of operations.entries()) {
        operation.return = scheduler.now;
        operation.result = results[nth] ?? null;
      }
    };
  }

  private valuesIn(reply: Reply): Value[] {
    const [total, ...parts] = reply as readonly Reply[];
    const find = (key: string) =>
      parts.includes(key) ? (parts[parts.indexOf(key) + 1] as string[])[1]! : null;
    if (Number(total) !== parts.length / 2 || new Set(pair.map(find)).size > 1) {
      throw new SimFailure('searches', `no moment had these keys: ${JSON.stringify(reply)}`);
    }
    this.searched++;
    return keys.map(find);
  }
}
