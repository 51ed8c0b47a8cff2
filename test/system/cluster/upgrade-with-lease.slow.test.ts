/** Leases stay safe while nodes of this version and of the last release lead in turn. */
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import { judge } from '../../../jepsen-lite/judge.js';
import { Recorder } from '../../../jepsen-lite/recorder.js';
import { newestLevel } from '../../../src/levels.js';
import { type TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { VersionedCluster } from './upgrade/versions.js';

let cluster: VersionedCluster;
afterEach(() => cluster.nodes.destroy());

/** Reads or writes one register at one node, until `isOver`. */
async function work(
  nodes: TestCluster,
  id: string,
  f: 'read' | 'write',
  history: Recorder,
  isOver: () => boolean,
): Promise<void> {
  for (let count = 0; !isOver(); count++) {
    const a = `${id}:${count}`;
    const begun = { p: history.newProcess(), k: 'k', f, call: Recorder.now() };
    try {
      const reply = await nodes.command(id, ...(f === 'read' ? ['GET', 'k'] : ['SET', 'k', a]));
      const result = f === 'read' ? { r: reply === null ? null : String(reply) } : { a };
      history.add({ ...begun, ...result, ret: Recorder.now(), st: 'ok' });
    } catch (error) {
      const isRefused = /ECONNREFUSED|^(TRYAGAIN|CLUSTERDOWN|LOADING)/.test(
        String(error instanceof Error && error.message),
      );
      if (f === 'write' && !isRefused) {
        history.add({ ...begun, a, ret: Recorder.now(), st: 'unknown' });
      }
    }
    await pause(5);
  }
}

it('a cluster with a lease stays linearizable while it is upgraded', async () => {
  const set = ['read-consistency=lease', 'follower-writes=forward'];
  cluster = await VersionedCluster.start('last', { set });
  const { nodes } = cluster;
  const history = new Recorder();
  let isOver = false;
  const clients = nodes.ids.flatMap((id) =>
    (['read', 'write'] as const).map((f) => work(nodes, id, f, history, () => isOver)),
  );
  const writes = () => history.operations.filter(({ f, st }) => f === 'write' && st === 'ok');
  const load = () => {
    const before = writes().length;
    return waitFor('writes', () => writes().length > before + 30 || null);
  };
  /** A leader that goes on after a pause must not use its lease for the reads that wait. */
  const pauseAsLeader = async (id: string) => {
    await cluster.lead(id);
    await load();
    nodes.pause(id);
    await load().finally(() => nodes.resume(id));
    await nodes.ready();
  };
  try {
    await load();
    await cluster.replace('n1', 'this');
    await pauseAsLeader('n1');
    await cluster.replace('n2', 'this');
    await pauseAsLeader('n3');
    await cluster.replace('n3', 'this');
    await nodes.command(await nodes.leader(), 'TGCACHE', 'RAISE-LEVEL');
    await cluster.works(newestLevel());
    await pauseAsLeader('n2');
    await waitFor('a read under a lease', async () => {
      const info = await nodes.raft(await nodes.leader());
      return Number(info.get('lease_reads')) > 0 || null;
    });
  } finally {
    isOver = true;
    await Promise.all(clients);
  }
  expect(judge(history)).toMatchObject({ verdict: 'linearizable', text: '' });
});
