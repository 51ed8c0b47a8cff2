/** A long argument never costs the leader its place. Only real time shows that. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { defaultElections, TestCluster, waitFor } from '../../harness/processes/clusters.js';

let cluster: TestCluster;
let leader: string;
let term: string | undefined;

beforeAll(async () => {
  cluster = await TestCluster.start({ set: [defaultElections] });
});
beforeEach(async () => {
  leader = await cluster.ready();
  term = (await cluster.raft(leader)).get('term');
});
afterEach(async () => {
  await cluster.equalDigest();
  expect((await cluster.raft(leader)).get('term')).toBe(term);
});
afterAll(() => cluster?.destroy());

it('when MONITOR shows it', async () => {
  const monitor = connect(cluster.port(leader), '127.0.0.1');
  onTestFinished(() => void monitor.destroy());
  monitor.write('MONITOR\r\n');
  await once(monitor, 'data');
  let seen = '';
  monitor.on('data', (bytes: Buffer) => {
    seen += bytes.toString('latin1');
  });
  const text = 'plain "text"\n'.repeat(150_000);
  const shown = `"SET" "long" ${JSON.stringify(text)}\r\n`;
  expect(await cluster.command(leader, 'SET', 'long', text)).toBe('OK');
  await waitFor('the line of MONITOR', () => seen.includes(shown) || null);
  monitor.destroy();
});

it('when it stands in place of a command name', async () => {
  const value = 'v'.repeat(8_000_000);
  for (const words of [['NO-COMMAND', value], [value], ['CLIENT', value], ['OBJECT', value, 'k']]) {
    await expect(cluster.command(leader, ...words)).rejects.toThrow(/^ERR unknown .*v{100}/);
  }
});
