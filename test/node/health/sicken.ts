/** Makes the nodes of scenarios sick. */
import type { Ailment } from '../../../src/group/node-reports.js';
import { now, pass, scenario } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { keepPausing } from '../../harness/sim/liveness/ailments.js';

/** Returns a function that heals the node. */
export function sicken({ disk, sim }: ScenarioNode, ailment: Ailment): () => void {
  if (ailment === 'pauses') return keepPausing(sim, scenario().scheduler, 600, 400);
  if (ailment === 'hung-disk') disk.hold();
  else disk.delayMinMs = 300;
  return () => {
    disk.delayMinMs = 0;
    disk.release();
  };
}

/** Writes a few times a second. Throws if a write fails. */
export async function writeFor(node: ScenarioNode, ms: number): Promise<void> {
  for (const endMs = now() + ms; now() < endMs; await pass(200)) {
    const reply = await node.command('INCR', 'written');
    if (typeof reply !== 'number') throw new Error(`a write has failed: ${reply}`);
  }
}
