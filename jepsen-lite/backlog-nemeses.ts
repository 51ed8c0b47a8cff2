/**
 * Nemeses that leave a follower with a backlog, and then take the leader away. The follower gets
 * enough CPU time to store entries and to vote, but not to apply the scripts that are sent to the
 * leader. In half of the runs, it is restarted first, so that it is also loading.
 */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { Connection } from './connection.js';
import { type FaultTargets, hold, type Nemesis, shuffled } from './nemesis.js';
import { throttle } from './throttle.js';

/** How long the backlog grows before the leader is taken away. */
const scriptsMs = 3000;
/** The scripts take about a third of the leader's time. */
const idleFactor = 2;
const script = 'local sum = 0 for i = 1, 100000 do sum = sum + i % 7 end return sum';

async function sendScripts({ cluster, surprises }: FaultTargets, leader: string): Promise<void> {
  const connection = await Connection.open(cluster.address(leader));
  let answered = 0;
  for (const endMs = performance.now() + scriptsMs; connection && performance.now() < endMs; ) {
    const sentMs = performance.now();
    const [reply] = (await connection.ask([['EVAL', script, '0']])) ?? [];
    if (typeof reply === 'number') answered++;
    await pause(idleFactor * (performance.now() - sentMs));
  }
  connection?.close();
  if (answered === 0) surprises.push(`${leader} ran none of the scripts for a backlog`);
}

function withBacklog(
  name: string,
  strike: (harm: FaultTargets, leader: string) => unknown,
): Nemesis {
  return {
    name,
    hits: 'minority',
    run: async (harm) => {
      const { cluster, random } = harm;
      const leader = await cluster.leader();
      const slow = shuffled(cluster.ids, random).find((id) => id !== leader)!;
      let endThrottle = throttle(harm, slow);
      try {
        await sendScripts(harm, leader);
        if (random.next() % 2 === 0) {
          await endThrottle();
          await cluster.kill(slow);
          cluster.restart(slow);
          await waitFor(
            'a leader',
            async () => (await cluster.raft(slow)).get('leader_id') || null,
          );
          endThrottle = throttle(harm, slow);
        }
        await strike(harm, leader);
        await hold(harm);
      } finally {
        await endThrottle();
      }
    },
  };
}

export const backlogNemeses: readonly Nemesis[] = [
  withBacklog('backlog-stop-leader', async ({ cluster, surprises }, leader) => {
    const code = await cluster.terminate(leader);
    if (code !== 0) surprises.push(`${leader} ended with ${code} after SIGTERM`);
  }),
  withBacklog('backlog-kill-leader', ({ cluster }, leader) => cluster.kill(leader)),
  withBacklog('backlog-partition-leader', ({ cluster, links }, leader) => {
    const others = cluster.ids.filter((id) => id !== leader);
    links.split([leader], others);
  }),
];
