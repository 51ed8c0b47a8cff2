/**
 * Nemeses that leave a follower with a backlog, and then take the leader away. The follower gets
 * enough CPU time to store entries and to vote, but not to apply the scripts that are sent to the
 * leader. In half of the runs, it is restarted first, so that it is also loading.
 */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { Connection } from './connection.js';
import { type FaultTargets, hold, type Nemesis, shuffled } from './nemesis.js';

/** The follower alternately runs and is stopped for these times. */
const runMs = 10;
const stopMs = 70;
/** How long the backlog grows before the leader is taken away. */
const scriptsMs = 3000;
/** The scripts take about a third of the leader's time. */
const idleFactor = 2;
const script = 'local sum = 0 for i = 1, 100000 do sum = sum + i % 7 end return sum';

/** Returns a function that ends the throttling. */
function throttle({ cluster }: FaultTargets, id: string): () => Promise<void> {
  let isOver = false;
  const loop = (async () => {
    while (!isOver && cluster.isRunning(id)) {
      cluster.pause(id);
      await pause(stopMs);
      if (cluster.isRunning(id)) cluster.resume(id);
      await pause(runMs);
    }
  })();
  return () => {
    isOver = true;
    return loop;
  };
}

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
