/**
 * A scripted cluster in which anything happens in any order, as a seed says: others write, delete
 * and flush, connections hang and break, nodes stand still, changes are forgotten. It remembers
 * what was true when.
 */
import { vi } from 'vitest';
import { Prng } from '../../src/statemachine/bytes/prng.js';
import { ScriptedCluster, type ScriptedNode } from './scripted-cluster.js';

type Deed = () => unknown;

export class RandomTrouble {
  readonly cluster = new ScriptedCluster();
  readonly keys = ['a0', 'b1'];
  private readonly random = new Prng();
  private readonly nodes = [this.cluster.home, ...this.cluster.nodes];
  private count = 0;

  constructor(seed: number) {
    this.random.seed(seed);
  }

  below(count: number): number {
    return this.random.next() % count;
  }

  /** `own`: what the process itself may do, with one of the keys and a value that is new. */
  async step(own: (key: string, value: number) => readonly Deed[]): Promise<void> {
    const { cluster } = this;
    const key = this.keys[this.below(this.keys.length)]!;
    const node = this.nodes[this.below(this.nodes.length)]!;
    const value = ++this.count;
    const deeds: readonly Deed[] = [
      ...own(key, value),
      () => cluster.put(`n:${key}`, value),
      () => cluster.remove(`n:${key}`),
      () => node.holdAnswers(),
      () => node.pause(),
      () => heal(node),
      () => heal(node),
      () => node.cut(),
      () => cluster.clientNode.holdAnswers(),
      () => heal(cluster.clientNode),
      () => heal(cluster.clientNode),
      () => (this.below(4) === 0 ? cluster.forgetChanges() : cluster.flush()),
    ];
    deeds[this.below(deeds.length)]!();
    await vi.advanceTimersByTimeAsync(this.below(3) === 0 ? this.below(600) : this.below(20));
  }

  /** All is well again, and has been for a while. */
  async end(): Promise<void> {
    for (const node of [...this.nodes, this.cluster.clientNode]) heal(node);
    await vi.advanceTimersByTimeAsync(30_000);
  }

  now(key: string): number | null {
    const value = this.cluster.data.get(`n:${key}`);
    return value === undefined ? null : Number(value);
  }

  /**
   * The key had this value, null: none, at some moment from then on; `floor`: not only before that
   * place in the history.
   */
  wasTrue(key: string, value: number | null, sinceMs: number, floor = -1): boolean {
    const all = this.cluster.history
      .map((each, at) => ({ ...each, at }))
      .filter((each) => each.key === `n:${key}`);
    if (value === null && floor < 0 && (all[0]?.atMs ?? sinceMs) >= sinceMs) return true;
    return all.some(({ value: was, at }, nth) => {
      const endedAtMs = all[nth + 1]?.atMs ?? Number.POSITIVE_INFINITY;
      const isIt = was === (value === null ? null : String(value));
      return isIt && at >= floor && endedAtMs >= sinceMs;
    });
  }
}

function heal(node: ScriptedNode): void {
  node.resume();
  node.giveAnswers();
}
