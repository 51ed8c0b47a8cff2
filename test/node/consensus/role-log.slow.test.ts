/** What a node logs when it starts and when its role changes. */
import { expect, it } from 'vitest';
import { version } from '../../../src/version.js';
import { pass, startCluster, until } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

const stepDowns = ({ log }: ScenarioNode) =>
  log.filter(({ text }) => text === 'stepped down as leader');
const texts = ({ log }: ScenarioNode) => log.map(({ text }) => text);
const reasons = ({ log }: ScenarioNode) =>
  log.flatMap(({ text, fields }) =>
    fields.role && fields.reason ? `${text}: ${fields.reason}` : [],
  );

it('a leader that loses its majority warns once, with the reason', async () => {
  const cluster = await startCluster();
  const { leader } = cluster;
  cluster.isolate(leader);
  await pass(5000);
  cluster.heal();
  await cluster.ready();
  expect(cluster.nodes.flatMap(stepDowns)).toMatchObject([
    { level: 'warn', fields: { reason: 'lost contact with a majority of the voters' } },
  ]);
});

it('a leader that was replaced while it was paused warns once', async () => {
  const cluster = await startCluster();
  const { leader, followers } = cluster;
  leader.pause();
  await until(() => followers.some(({ group }) => group.isLeader));
  leader.resume();
  await pass(2000);
  expect(followers.flatMap(reasons)).toEqual([]);
  expect(stepDowns(leader)).toMatchObject([
    { level: 'warn', fields: { reason: expect.stringMatching(/newer term|majority/) } },
  ]);
});

it('a leadership transfer is not a warning, but a later loss of leadership is', async () => {
  const cluster = await startCluster();
  const [n1, n2] = [cluster.node('n1'), cluster.node('n2')];
  await n1.command('TGCACHE', 'TRANSFER-LEADER', 'n2');
  await n2.command('TGCACHE', 'TRANSFER-LEADER', 'n1');
  expect(cluster.nodes.flatMap(stepDowns)).toEqual([]);
  expect(texts(n2)).toEqual(expect.arrayContaining(['became leader', 'became follower']));
  expect(reasons(n2)).toEqual([
    'became candidate: the leader asked this node to take over',
    'became follower: handed over leadership',
  ]);
  cluster.isolate(n1);
  await pass(3000);
  expect(stepDowns(n1)).toHaveLength(1);
});

it('the startup line includes the version', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const { leader } = cluster;
  await leader.stop();
  await leader.start();
  await cluster.ready();
  expect(leader.log.filter(({ text }) => text.startsWith('started with'))).toMatchObject([
    { text: 'started with an empty data directory', fields: { version } },
    { text: 'started with existing data', fields: { version } },
  ]);
});
