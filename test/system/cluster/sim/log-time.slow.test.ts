/** The time of the log follows the real time, whichever node is the leader. */
import { describe, expect, it } from 'vitest';
import { quietCluster } from '../../../harness/sim/quiet-cluster.js';
import { epochMs } from '../../../harness/sim/sim-clock.js';

describe('a node that becomes the leader right after it caught up', () => {
  it('uses its wall clock, not the time of the entry that it had missed for minutes', async () => {
    const { leader, followers, scheduler, reach, client } = await quietCluster();
    const late = followers[0]!;
    late.crash(false);
    const operator = client(leader);
    operator.send('config', 'set', 'maxkeys', '100');
    expect(await operator.replies()).toEqual(['OK']);
    await scheduler.run(scheduler.now + 300_000);
    late.start();
    const knowsAll = () => late.core?.lastApplied === leader.core!.lastLogIndex;
    await reach(10_000, () => knowsAll() && late.parts!.sharedSettings.settingsKnown === 'current');
    leader.enter(() => leader.host!.driver!.act((core) => core.transferLeadership(late.id)));
    await reach(10_000, () => late.core!.role === 'leader');
    const offMs = late.parts!.consensus.stamp() - epochMs - scheduler.now;
    // The allowed difference results from the rates of the clocks over five minutes.
    expect(Math.abs(offMs)).toBeLessThan(2000);
  });
});
