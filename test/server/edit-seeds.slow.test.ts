/** Random edits, commands and faults must leave the shared settings as a model of the rule says. */
import { expect, it } from 'vitest';
import { backupOf } from '../harness/scenario/backups.js';
import {
  type Cluster,
  pass,
  placeCluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../harness/scenario/index.js';
import { stream } from '../harness/sim/profile.js';
import { byTier } from '../harness/tiers/by-tier.js';

type Values = Record<string, string | number | undefined>;
const names = ['maxkeys', 'max-ttl'];

/** The latest change wins, from CONFIG SET or from the configuration of a majority. */
class Model {
  private baseline: Values = {};
  constructor(readonly inForce: Values) {}

  configSet(name: string, value: string, voters: readonly Values[]): void {
    this.inForce[name] = value;
    if (voters.every((given) => !given[name])) delete this.baseline[name];
  }

  /** Call after each restart. With new voters or a new cluster, only the baseline moves. */
  observe(voters: readonly Values[], areVotersNew: boolean): void {
    for (const name of names) {
      const values = voters.map((given) => given[name]);
      const count = (value: unknown) => values.filter((each) => each === value).length;
      const majority = values.find((value) => value && count(value) > voters.length / 2);
      if (majority === undefined || majority === this.baseline[name]) continue;
      this.baseline[name] = majority;
      if (!areVotersNew) this.inForce[name] = majority;
    }
  }

  restore(): void {
    this.baseline = {};
  }
}

const quick = { 'replace-after': '10' };

class Run {
  private readonly model = new Model({ maxkeys: '100', 'max-ttl': '0' });
  private voters: ScenarioNode[];

  constructor(
    private cluster: Cluster,
    private readonly random: (count: number) => number,
  ) {
    this.voters = [...cluster.nodes];
    this.model.observe(this.given, true);
  }

  async step(): Promise<void> {
    const edits = [this.edit, this.edit, this.edit, this.editAndCrash, this.editAndCrash];
    const others = [this.configSet, this.configSet, this.replaceDisk, this.useSpare, this.restore];
    await this.pick([...edits, ...others]).call(this, this.pick(this.voters));
    await pass(5000);
    await this.cluster.ready();
    const reply = (await this.cluster.leader.command('CONFIG', 'GET', ...names)) as string[];
    expect({ [reply[0]!]: reply[1], [reply[2]!]: reply[3] }).toEqual(this.model.inForce);
  }

  private get given(): Values[] {
    return this.voters.map(({ given }) => given);
  }

  private pick<T>(all: readonly T[]): T {
    return all[this.random(all.length)]!;
  }

  /** Returns the given settings, with random values or none for those that the model follows. */
  private edited(given: Values): Record<string, string> {
    const changes = names.map((name) => [name, this.pick(['100', '200', undefined, given[name]])]);
    const entries = Object.entries({ ...given, ...Object.fromEntries(changes) });
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as never;
  }

  private async configSet(node: ScenarioNode): Promise<void> {
    const [name, value] = [this.pick(names), this.pick(['100', '200', '300'])];
    await node.command('CONFIG', 'SET', name, value);
    this.model.configSet(name, value, this.given);
  }

  private async edit(node: ScenarioNode): Promise<void> {
    await node.stop();
    node.given = this.edited(node.given);
    await node.start();
    this.model.observe(this.given, false);
  }

  private async editAndCrash(node: ScenarioNode): Promise<void> {
    await this.edit(node);
    await until(() => node.group.leader() !== null);
    await pass(this.random(20));
    const victim = this.pick(this.voters);
    victim.crash({ powerLoss: true });
    await victim.start();
  }

  private async replaceDisk(node: ScenarioNode): Promise<void> {
    node.wipe();
    await node.start();
    await this.untilVoting(node);
  }

  private async useSpare(lost: ScenarioNode): Promise<void> {
    const spare = this.cluster.place(this.edited({ ...this.cluster.joining(), spare: 'yes' }));
    await spare.start();
    await pass(5000);
    lost.crash();
    this.voters = [...this.voters.filter((node) => node !== lost), spare];
    await this.untilVoting(spare);
    this.model.observe(this.given, true);
  }

  private async restore(node: ScenarioNode): Promise<void> {
    const backup = await backupOf(node);
    this.cluster.end();
    const seed = this.random(2 ** 30);
    const set = () => this.edited({ ...quick, 'restore-from': 'file' });
    this.cluster = placeCluster({ seed, set });
    this.voters = [...this.cluster.nodes];
    this.voters[0]!.sim.backup = backup;
    await Promise.all(this.voters.map((each) => each.start()));
    await this.untilVoting(...this.voters);
    this.model.restore();
    this.model.observe(this.given, true);
  }

  private async untilVoting(...nodes: ScenarioNode[]): Promise<void> {
    const votes = ({ id, sim, disk }: ScenarioNode) => {
      const { voters = [], members = [] } = sim.core?.configuration ?? {};
      const member = members.find((each) => each.id === id);
      const areAll = this.voters.every((each) => voters.includes(each.id)) && voters.length === 3;
      return areAll && member?.incarnation === disk.incarnation;
    };
    await until(() => nodes.every(votes));
  }
}

const seeds = Array.from({ length: byTier({ quick: 2, usual: 8, full: 100 }) }, (_, at) => at + 1);

it.each(seeds)('seed %i: the shared settings follow the model', async (seed) => {
  const cluster = await startCluster({ seed, set: { ...quick, maxkeys: '100' } });
  await pass(3000);
  const run = new Run(cluster, stream(seed, 1));
  for (let step = 0; step < 20; step++) await run.step();
});
