/** Makes a cluster refuse some writes with TRYAGAIN, while it executes others. */
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

/** Refuses the commands with these names until the returned function is called. */
export function refuseWrites(leader: ScenarioNode, ...names: string[]): () => void {
  const gate = { mayHold: true, holds: ({ name }: { name: string }) => names.includes(name) };
  const hold = leader.group.hooks.holdWrites(gate);
  return () => hold.release();
}
