/** Signals that log rotation sends must neither open the debugger nor kill a process. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts, TestCluster } from '../../harness/processes/clusters.js';
import { RunningCommand } from '../move/running-command.js';

const signals = ['SIGUSR1', 'SIGUSR2'] as const;
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 1, set: ['io-processes=1'] });
});
afterAll(() => Promise.all([RunningCommand.killAll(), cluster?.destroy()]));

const logs = (text: string) =>
  expect.poll(() => cluster.log('n1'), { timeout: 30_000 }).toContain(text);

it('a node and its I/O process log and ignore SIGUSR1 and SIGUSR2', async () => {
  const pid = Number((await cluster.info('n1', 'server')).get('process_id'));
  const ioProcesses = cluster.ioProcesses('n1');
  for (const signal of signals) {
    process.kill(pid, signal);
    await logs(`"ignoring ${signal}"`);
    process.kill(ioProcesses[0]!, signal);
    await logs(`"an I/O process is ignoring ${signal}"`);
  }
  expect(await cluster.command('n1', 'PING')).toBe('PONG');
  expect(cluster.ioProcesses('n1')).toEqual(ioProcesses);
  expect(cluster.log('n1')).not.toMatch(/debugger|inspector/i);
});

it('other commands print and ignore them', async () => {
  const [port] = await freePorts(1);
  const words = ['export', 'serve', String(port), '--connect', `127.0.0.1:${cluster.port('n1')}`];
  const command = new RunningCommand(cluster.dir, words);
  await command.prints(/replicaof/i);
  for (const signal of signals) {
    process.kill(command.pid, signal);
    await command.prints(new RegExp(`tgcache-node: ignoring ${signal}`));
  }
  expect(await command.end('SIGINT')).toBe(0);
  expect(command.text).not.toMatch(/debugger|inspector/i);
});
