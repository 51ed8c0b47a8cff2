/** Nodes that come back with their data under other addresses, as pods do. */
import { afterEach, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';

let cluster: TestCluster;
afterEach(() => cluster.destroy());

/** All first members, each where it is now. */
function initial(): string[] {
  return ['--initial-cluster', cluster.nodes.map((n) => `${n.id}=${n.peerAddress}`).join(',')];
}

/** The leader names all members where they are. */
async function followed(): Promise<void> {
  const wanted = cluster.nodes.map(({ id, peerAddress }) => `${id} ${peerAddress}`);
  await waitFor('the new addresses in the configuration', async () => {
    const leader = await cluster.leader();
    const rows = (await cluster.command(leader, 'TGCACHE', 'MEMBER', 'LIST')) as unknown[][];
    const known = rows.map(
      (row) => `${row[1]} ${row[row.map(String).indexOf('peer-address') + 1]}`,
    );
    return wanted.every((each) => known.includes(each)) ? true : null;
  });
}

it('all members can move to new addresses, one after the other', async () => {
  cluster = await TestCluster.start();
  expect(await cluster.command(await cluster.leader(), 'SET', 'k', 'kept')).toBe('OK');
  for (const id of cluster.ids) {
    await cluster.terminate(id);
    await cluster.move(id);
    cluster.tell(id, initial());
    cluster.restart(id);
    await followed();
  }
  expect(await cluster.command(await cluster.ready(), 'GET', 'k')).toBe('kept');
});

it.each(['--initial-cluster', '--join'])('all at once, by what %s says', async (flag) => {
  cluster = await TestCluster.start();
  expect(await cluster.command(await cluster.leader(), 'SET', 'k', 'kept')).toBe('OK');
  await cluster.killAll();
  for (const id of cluster.ids) await cluster.move(id);
  const told = flag === '--join' ? cluster.joining() : initial();
  for (const id of cluster.ids) cluster.tell(id, told);
  for (const id of cluster.ids) cluster.restart(id);
  await followed();
  expect(await cluster.command(await cluster.ready(), 'GET', 'k')).toBe('kept');
});

it('an operator can set the new address of a stopped member', async () => {
  cluster = await TestCluster.start();
  const [away] = (await cluster.followers()) as [string];
  await cluster.kill(away);
  await cluster.move(away);
  const { peerAddress } = cluster.node(away);
  const leader = await cluster.leader();
  await waitFor('the leader to notice', () =>
    cluster.command(leader, 'TGCACHE', 'MEMBER', 'ADD', away, peerAddress),
  );
  await followed();
  cluster.restart(away);
  await cluster.ready();
});

it('two at once, told of nobody, though one of them leads before it finds the other', async () => {
  const timeoutMs = (at: number) => (at === 2 ? '8000' : '500');
  cluster = await TestCluster.start({
    env: (at) => ({ TGCACHE_ELECTION_TIMEOUT_MS: timeoutMs(at) }),
  });
  const moving = ['n1', 'n2'];
  await Promise.all(moving.map((id) => cluster.kill(id)));
  for (const id of moving) {
    await cluster.move(id);
    cluster.tell(id, []);
  }
  for (const id of moving) cluster.restart(id);
  await followed();
});
