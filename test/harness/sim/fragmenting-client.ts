/**
 * A client that leaves holes in pages and tables, and checks that compaction changes no value. Each
 * value begins with its own name, so it can be checked whichever writes took effect.
 */
import { SimFailure } from './failure.js';
import type { Command, Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { Recovered, WorkloadOptions } from './workload.js';

const strings = 24;
const hashes = 3;
const fields = 12;
const lengths = [20, 20, 150, 300];

/** Deletes and creates keys until it is ended, and must leave nothing of that behind. */
const endless = `
  redis.call('DEL', 'hash:0', 'string:0', 'string:1')
  for i = 2, ${strings} do redis.call('SET', 'string:' .. i, 'undone') end
  while true do redis.call('HSET', 'hash:1', 'field:1', 'undone') end`;

const valueFor = (name: string, length: number) => `${name}.`.padEnd(length, '.');
const namesOf = (kind: string, count: number) =>
  Array.from({ length: count }, (_, number) => `${kind}:${number}`);

export class FragmentingClient extends RoamingWorkload {
  private checked = 0;

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  async finish(cluster: Recovered): Promise<Record<string, number>> {
    const reads = [this.read(null), ...namesOf('hash', hashes).map((key) => this.read(key))];
    for (const command of reads) {
      this.check(command, await cluster.ask(command));
    }
    return { fragments: this.checked };
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const command = this.command();
    this.pool.ask(this.randomNode(), command, (reply) => {
      if (Array.isArray(reply)) this.check(command, reply);
    });
    scheduler.after(5 + random(30), () => this.act());
  }

  private command(): string[] {
    const { random } = this.options;
    const hash = () => `hash:${random(hashes)}`;
    const some = (kind: string, count: number) => [
      `${kind}:${random(count)}`,
      ...namesOf(kind, count).filter(() => random(3) > 0),
    ];
    const pair = (name: string) => [name, valueFor(name, lengths[random(lengths.length)]!)];
    const commands = [
      () => ['MSET', ...some('string', strings).flatMap(pair)],
      () => ['DEL', ...some('string', strings)],
      () => ['HSET', hash(), ...some('field', fields).flatMap(pair)],
      () => ['HDEL', hash(), ...some('field', fields)],
      () => (random(2) === 0 ? ['EVAL', endless, '0'] : ['COPY', hash(), hash(), 'REPLACE']),
      () => this.read(random(2) === 0 ? null : hash()),
    ];
    return commands[random(commands.length)]!();
  }

  /** Returns the command that reads all fields of a hash, or all strings. */
  private read(hash: string | null): string[] {
    if (hash === null) return ['MGET', ...namesOf('string', strings)];
    return ['HMGET', hash, ...namesOf('field', fields)];
  }

  private check(command: Command, reply: Reply): void {
    const values = reply as readonly Reply[];
    for (const [at, name] of command.slice(-values.length).entries()) {
      const value = values[at];
      if (value === null) continue;
      this.checked++;
      if (lengths.some((length) => value === valueFor(String(name), length))) continue;
      throw new SimFailure('compaction', `${name} has the value ${JSON.stringify(value)}`);
    }
  }
}
