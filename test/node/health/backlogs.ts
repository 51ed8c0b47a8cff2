/** Gives the nodes of scenarios a backlog of entries that they have stored but not applied. */
import { now, pass } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

/** Logs this many entries through the leader, one per write. */
export async function writeEntries(leader: ScenarioNode, count: number): Promise<void> {
  const client = await leader.connect();
  for (let at = 0; at < count; at++) {
    await client.call('INCR', 'written');
    await pass(20);
  }
  client.close();
}

/** Returns how long it takes until a write through the node succeeds. */
export async function timeUntilWrite(node: ScenarioNode): Promise<number> {
  const fromMs = now();
  for (;;) {
    const reply = await node.command('SET', 'probe', 1).catch(() => null);
    if (reply === 'OK') return now() - fromMs;
    await pass(10);
  }
}

export const backlogOf = ({ sim }: ScenarioNode) => sim.core!.commitIndex - sim.core!.lastApplied;
