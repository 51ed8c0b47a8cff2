/** A cluster of one node never lacks a leader, so its group only says that it does. */
import { onTestFinished, vi } from 'vitest';
import type { RealNode } from '../scenario/real-node.js';

/** The node refuses all reads and writes, until the returned function is called. */
export function withoutLeader({ group }: RealNode): () => void {
  const spies = [
    vi.spyOn(group, 'read').mockReturnValue('no-leader'),
    vi.spyOn(group, 'write').mockReturnValue('no-leader'),
    vi.spyOn(group, 'writeRefusal').mockReturnValue('no-leader'),
    vi.spyOn(group, 'catchUp').mockResolvedValue(false),
    vi.spyOn(group, 'leader').mockReturnValue(null),
  ];
  const restore = () => {
    for (const spy of spies) spy.mockRestore();
  };
  onTestFinished(restore);
  return restore;
}
