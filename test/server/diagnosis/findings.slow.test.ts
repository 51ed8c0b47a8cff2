/** The console, INFO, the metrics and the log show the same findings, and only present ones. */
import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { backups } from '../../../src/features/backups/feature.js';
import { linkFindings } from '../../../src/features/links/link-metrics.js';
import { healthChecks } from '../../../src/group/health-checks.js';
import type { Finding, LinkStatus } from '../../../src/group/node-reports.js';
import { runChecks } from '../../../src/server/diagnosis/checks.js';
import { pass, startCluster, startNode } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { sicken, writeFor } from '../../node/health/sicken.js';

const findingsAt = async (node: ScenarioNode): Promise<Finding[]> =>
  JSON.parse((await node.http('GET', '/v1/cluster/nodes')).body.toString()).findings;
const checksAt = async (node: ScenarioNode) =>
  (await findingsAt(node)).map((each) => `${each.check} ${each.node}`);
const read = (name: string) => readFileSync(new URL(`../../../${name}`, import.meta.url), 'utf8');

it.each(byTier({ quick: 1 }, ['hung-disk', 'slow-disk', 'pauses'] as const))(
  'names the node with %s everywhere',
  async (check) => {
    const cluster = await startCluster();
    const [sick, other] = [cluster.node('n1'), cluster.node('n2')];
    expect(await checksAt(other)).toEqual([]);
    const heal = sicken(sick, check);
    await writeFor(other, 15_000);
    expect(await checksAt(sick)).toEqual([`${check} n1`]);
    expect(JSON.parse((await sick.info('findings')).get('finding0')!)).toMatchObject({ check });
    expect((await sick.http('GET', '/metrics')).body.toString()).toContain(
      `tgcache_findings{check="${check}"} 1`,
    );
    heal();
    await writeFor(other, check === 'hung-disk' ? 2000 : 25_000);
    expect(await checksAt(other)).toEqual([]);
    expect(sick.log.filter(({ fields }) => fields.check === check).map(({ text }) => text)).toEqual(
      [expect.stringContaining(healthChecks[check].remedy), expect.stringContaining('resolved: ')],
    );
  },
);

it('names a wrong clock, lost nodes and a lost leader', async () => {
  const cluster = await startCluster();
  const { leader } = cluster;
  cluster.node('n2').sim.wallOffsetMs -= 5000;
  await pass(15_000);
  expect(await findingsAt(leader)).toMatchObject([{ cause: "n2's clock is 5 s slow." }]);
  cluster.node('n2').crash();
  expect(await checksAt(leader)).toEqual(['unreachable n2']);
  cluster.node('n3').crash();
  await pass(2000);
  expect(await checksAt(leader)).toEqual(['no-leader null', 'unreachable n2', 'unreachable n3']);
});

it('a node reports an outage only if a majority of the voters has no leader', async () => {
  const cluster = await startCluster();
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  cluster.isolate(n3);
  await pass(5000);
  expect(await n1.command('SET', 'k', 'v')).toBe('OK');
  const [cutOff] = await findingsAt(n3);
  expect(cutOff).toMatchObject({ check: 'no-leader', cause: 'No leader could be reached.' });
  cluster.heal();
  n1.crash();
  n2.wipe();
  await n2.start();
  await pass(5000);
  const causes = (await findingsAt(n3)).map(({ cause }) => cause);
  expect(causes).toContain('No leader: writes fail.');
});

it('the end of a finding is not a warning, and reports how long it lasted', async () => {
  const { leader, followers } = await startCluster();
  followers[0]!.crash();
  await pass(20_000);
  await followers[0]!.start();
  await pass(2000);
  expect(leader.log.filter(({ fields }) => fields.check === 'unreachable')).toMatchObject([
    { level: 'warn' },
    { level: 'info', text: expect.stringMatching(/^resolved: .* for (19|20) s/) },
  ]);
});

it('a leader that steps down does not log an unreachable node as resolved', async () => {
  const { leader, followers } = await startCluster();
  followers[0]!.crash();
  await pass(12_000);
  followers[1]!.crash();
  await pass(3000);
  const lines = leader.log.filter(({ fields }) => fields.about === followers[0]!.id);
  expect(lines.map(({ text }) => text)).toEqual([
    expect.stringContaining(healthChecks.unreachable.remedy),
    expect.stringMatching(/^no longer checked after stepping down: /),
  ]);
});

it('names recover only if the voters with data can be no majority', async () => {
  const cluster = await startCluster();
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  n3.crash();
  n2.wipe();
  await n2.start();
  await pass(3000);
  expect(await checksAt(n1)).toEqual(['no-leader null', 'unreachable n3']);
  n3.wipe();
  await n3.start();
  await pass(3000);
  expect(await checksAt(n1)).toEqual(['lost-majority null', 'no-leader null']);
  const all = [...(await findingsAt(n1)), ...n2.server.diagnosis.problems()];
  for (const { remedy } of all) expect(remedy).toContain('tgcache-node recover');
});

it('reports refused writes for a minute', async () => {
  const node = await startNode({ maxkeys: '1', 'maxmemory-policy': 'noeviction' });
  await node.command('SET', 'a', 1);
  await expect(node.command('SET', 'b', 1)).rejects.toThrow('OOM');
  expect(await checksAt(node)).toEqual(['memory-full null', 'refused-writes n1']);
  await node.command('DEL', 'a');
  await pass(61_000);
  expect(await checksAt(node)).toEqual([]);
});

it('does not take the limit of one command for a full memory', async () => {
  const node = await startNode({ 'command-memory-limit': '16mb' });
  const client = await node.connect();
  const script = "return #string.rep('x', 6e7)";
  for (const name of ['EVAL_RO', 'EVAL'])
    await expect(node.command(name, script, 0)).rejects.toThrow('command-memory-limit');
  await client.call('MULTI');
  await client.call('EVAL', script, 0);
  expect(await client.call('EXEC').then(String, String)).toContain('command-memory-limit');
  expect(await checksAt(node)).toEqual([]);
});

it('counts the errors of the server however many codes scripts invent', async () => {
  const node = await startNode({ maxkeys: '1', 'maxmemory-policy': 'noeviction' });
  for (let id = 0; id < 130; id++) {
    const reply = node.command('EVAL_RO', 'return redis.error_reply(ARGV[1])', 0, `id${id} closed`);
    await expect(reply).rejects.toThrow('closed');
  }
  expect(node.server.stats.errorsByCode.size).toBe(128);
  await node.command('SET', 'a', 1);
  await expect(node.command('SET', 'b', 1)).rejects.toThrow('OOM');
  expect((await node.info('errorstats')).get('errorstat_OOM')).toBe('count=1');
  const [, section] = read('docs/reference/errors.md').split(/## Redis protocol|## HTTP/);
  const codes = [...section!.matchAll(/^\| `([A-Z]+)[ `]/gm)].map(([, code]) => code!);
  for (const code of codes) node.server.stats.noteError(`${code} text`);
  expect([...node.server.stats.errorsByCode.keys()]).toEqual(expect.arrayContaining(codes));
});

it.each([
  [60, 660],
  [3600, 7200],
  [7 * 86_400, 14 * 86_400],
])('with backup-interval %i, reports a backup that is older than %i s', async (interval, most) => {
  const node = await startNode({ 'backup-interval': String(interval) });
  const age = vi.spyOn(node.use(backups).schedule, 'ageMs', 'get').mockReturnValue(1000 * most);
  expect(await checksAt(node)).toEqual([]);
  age.mockReturnValue(1000 * most + 1);
  expect(await checksAt(node)).toEqual(['backup n1']);
});

it('reports an overload while it lasts', async () => {
  const node = await startNode();
  for (let round = 0; round < 10; round++) {
    await node.command('PING');
    await pass(50);
    node.sim.works(900);
  }
  expect(await checksAt(node)).toEqual(['overloaded n1']);
  expect(node.server.stats.loopDelay.late.p99).toBeGreaterThan(800);
  await writeFor(node, 21_000);
  expect(await checksAt(node)).toEqual([]);
  expect(node.server.stats.loopDelay.late.p99).toBeLessThan(10);
});

it('counts a queue without a worker', async () => {
  const node = await startNode();
  await node.command('BLPOP', 'mail', 0.5);
  await node.command('RPUSH', 'mail', 'j1', 'j2');
  await node.command('BLPOP', 'mail', 1);
  await pass(node.settings.number('queue-stuck-ms') + 25_000);
  expect(await checksAt(node)).toEqual(['stuck-queue null']);
});

it('describes disks, certificates, backups and links', async () => {
  const node = await startNode();
  const dayMs = 86_400_000;
  const due = { use: 'server', name: 'n1', serial: '1', isDue: true } as const;
  const certificates = () => [{ ...due, expiresAtMs: node.wallMs + 5 * dayMs }];
  const machineUsage = { disk: { freeBytes: 14, totalBytes: 100 } };
  vi.spyOn(node.use(backups).schedule, 'ageMs', 'get').mockReturnValue(3 * dayMs);
  const links: Partial<LinkStatus>[] = [
    {},
    { behindMs: 300_000 },
    { state: 'paused' },
    { state: 'waits' },
    { state: 'waits', server: 'eu:1' },
  ];
  const found = [
    ...runChecks({ ...node.server, certificates, machineUsage }),
    ...(await findingsAt(node)),
    ...links.flatMap((link) =>
      linkFindings({ name: 'eu', state: 'follows', ...link } as LinkStatus),
    ),
  ];
  expect(found.map(({ cause }) => cause)).toEqual([
    "n1's disk has only 14% free space.",
    "One of n1's certificates expires in 5 days.",
    "n1 hasn't written a backup for 3 days.",
    ...['5 minutes behind', 'paused', 'interrupted', 'refused'].map(
      (is) => `The link eu is ${is}.`,
    ),
  ]);
});
