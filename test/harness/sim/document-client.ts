/**
 * A client that adds elements and members to JSON documents which grow to many pages, and checks
 * that each acknowledged one is there once, and nothing of a command that was refused.
 */
import { SimFailure } from './failure.js';
import type { Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { Recovered, WorkloadOptions } from './workload.js';

const keys = ['document:0', 'document:1'];
/** Adding to both limits is refused at the second one. */
const empty = '{"log":[],"named":{},"limits":[0,9223372036854775807]}';
const padding = 'x'.repeat(150);

/** Changes the document until it is ended, and must leave nothing of that behind. */
const endless = `for i = 1, 1e9 do redis.call('JSON.SET', KEYS[1], '$.limits[0]', i) end`;

interface Content {
  readonly log: readonly (readonly [number, string])[];
  readonly named: Readonly<Record<string, string>>;
  readonly limits: readonly number[];
}

export class DocumentClient extends RoamingWorkload {
  /** The acknowledged numbers of each document. Even ones are elements, odd ones members. */
  private readonly added = new Map(keys.map((key) => [key, [] as number[]]));
  private sent = 0;
  private checked = 0;

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  async finish(cluster: Recovered): Promise<Record<string, number>> {
    for (const [key, numbers] of this.added) {
      this.check(key, [...numbers], await cluster.ask(['JSON.GET', key]));
    }
    return { documented: this.checked };
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const key = keys[random(keys.length)]!;
    const added = this.added.get(key)!;
    const node = this.randomNode();
    const send = (...command: string[]) => this.pool.ask(node, command, () => {});
    const choice = random(12);
    if (added.length === 0) send('JSON.SET', key, '$', empty, 'NX');
    if (choice === 0) send('COPY', key, 'document:copy', 'REPLACE');
    else if (choice === 1) send('EVAL', endless, '1', key);
    else if (choice === 2) send('JSON.NUMINCRBY', key, '$.limits[*]', '1');
    else if (choice === 3) send('JSON.DEL', 'document:copy', '$.log[::2]');
    else if (choice < 6) {
      const before = [...added];
      this.pool.ask(node, ['JSON.GET', key], (reply) => {
        if (reply === null || typeof reply === 'string') this.check(key, before, reply);
      });
    } else {
      const number = this.sent++;
      const command =
        number % 2 === 0
          ? ['JSON.ARRINSERT', key, '.log', '0', `[${number},"${padding}"]`]
          : ['JSON.SET', key, `$.named.${number}`, `"${padding}"`];
      this.pool.ask(node, command, (reply) => {
        if (typeof reply === 'string') added.push(number);
      });
    }
    scheduler.after(5 + random(30), () => this.act());
  }

  private check(key: string, numbers: readonly number[], reply: Reply): void {
    const { log, named, limits }: Content = JSON.parse((reply as string | null) ?? empty);
    const all = [...log.map(([number]) => number), ...Object.keys(named).map(Number)];
    const found = new Set(all);
    const lost = numbers.find((number) => !found.has(number));
    const fail = (what: string) => new SimFailure('documents', `${key} ${what}`);
    if (lost !== undefined) throw fail(`lacks ${lost}, which was added`);
    if (found.size < all.length) throw fail('has an element twice');
    if (limits[0] !== 0) throw fail('has the change of a command that was refused');
    this.checked += numbers.length;
  }
}
