/**
 * Clients take one lock in turns while calls are aborted, a client vanishes, a lost lock is
 * released, the keys of the line are evicted and the cluster restarts, in an order that a seed
 * decides.
 */

import { connect, locks } from 'tgcache';
import { expect, it } from 'vitest';
import { Prng } from '../../../../src/statemachine/bytes/prng.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { pass, startNode, until } from '../../../harness/scenario/index.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

it.each(Array.from({ length: byTier({ usual: 1, full: 40 }) }, (_, at) => at + 1))(
  'one lock has one holder, and everybody gets it (seed %i)',
  async (seed) => {
    const node = await startNode();
    hostApplications();
    const random = new Prng();
    random.seed(seed);
    const below = (count: number) => random.next() % count;
    const open = () => connect({ servers: [node.url] });
    const clients = await Promise.all([open(), open(), open()]);
    const managers = clients.map((client) => locks(client, { ttl: '1m' }));
    const [client] = clients;

    // A process that lost the lock believes that it holds it, and releases it while others have it.
    const lost = await managers[0]!.acquire('a');
    await client!.del('lock:a');

    let [holders, served] = [0, 0];
    const faults: string[] = [];
    const hold = async ({ signal }: { readonly signal: AbortSignal }) => {
      if (++holders > 1) faults.push(`${holders} holders after ${served}`);
      served++;
      await pass(below(3));
      holders--;
      if (signal.aborted) faults.push(`the lock was lost after ${served}`);
    };
    const work = async (at: number) => {
      for (let round = 0; round < 20 || served <= 100; round++) {
        const deed = below(8);
        const manager = managers[at % 3]!;
        if (deed === 0) {
          const keys = await client!.keys('lock:\0*');
          if (keys.length > 0) await client!.del(keys[below(keys.length)]!);
        } else if (deed < 3) {
          // The call ends in any of its steps, or gets the lock just before.
          const options =
            deed === 1 ? { wait: below(9) } : { signal: AbortSignal.timeout(below(9)) };
          await manager.run('a', hold, options).catch(({ name, code }) => {
            expect(['TimeoutError', 'LOCKED']).toContain(code === 'LOCKED' ? code : name);
          });
        } else await manager.run('a', hold);
      }
    };
    const vanish = async () => {
      const leaving = await open();
      const call = locks(leaving).acquire('a');
      await pass(below(20));
      leaving.destroy();
      await call.catch(() => {});
    };
    const restart = async () => {
      await until(() => served > 50);
      node.crash();
      await node.start();
    };
    let isOver = false;
    const releaseLost = async () => {
      while (!isOver) {
        expect(await lost.release()).toBe(false);
        await pass(10);
      }
    };
    const releasing = releaseLost();
    await Promise.all([...Array.from({ length: 9 }, (_, at) => work(at)), vanish(), restart()]);
    isOver = true;
    await releasing;
    expect(faults).toEqual([]);
    expect(served).toBeGreaterThan(100);
    for (const each of clients) each.destroy();
  },
);
