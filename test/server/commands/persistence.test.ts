/** SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE at one node. */
import { beforeEach, expect, it, vi } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { ask } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let client: RespPipe;

beforeEach(async () => {
  node = await startNode();
  client = await node.pipe();
});

const snapshots = () => node.parts.report.snapshotInfo();
const written = (count: number) =>
  until(() => snapshots().taken === count && snapshots().currentMs < 0);
const atSeconds = (ms: number) => `:${Math.floor(ms / 1000)}`;

it('SAVE answers when the snapshot is written, BGSAVE at once', async () => {
  const started = atSeconds(node.server.stats.startedAtMs);
  await pass(3000);
  expect(await ask(client, 'LASTSAVE', 'SAVE')).toEqual([started, '+OK']);
  expect(snapshots().taken).toBe(1);
  expect(await ask(client, 'LASTSAVE')).toEqual([atSeconds(snapshots().lastAtMs!)]);
  expect(await ask(client, 'BGSAVE')).toEqual(['+Background saving started']);
  await written(2);
  expect(await ask(client, 'BGREWRITEAOF')).toEqual([
    '+Background append only file rewriting started',
  ]);
  await written(3);
  expect(await ask(client, 'BGSAVE SCHEDULE', 'BGSAVE now')).toEqual([
    '+Background saving started',
    '-ERR syntax error',
  ]);
});

const rewriting = 'Background append only file rewriting';

it('one snapshot is written at a time', async () => {
  node.disk.hold();
  await ask(client, 'BGSAVE');
  const inProgress = '-ERR Background save already in progress';
  expect(await ask(client, 'SAVE', 'BGSAVE', 'BGSAVE SCHEDULE', 'BGREWRITEAOF')).toEqual([
    inProgress,
    inProgress,
    inProgress,
    `+${rewriting} scheduled`,
  ]);
});

it('BGSAVE SCHEDULE waits for the end of BGREWRITEAOF', async () => {
  const commands = ['BGREWRITEAOF', 'BGREWRITEAOF', 'BGSAVE', 'BGSAVE SCHEDULE'];
  expect(await ask(client, ...commands)).toEqual([
    `+${rewriting} started`,
    `-ERR ${rewriting} already in progress`,
    expect.stringMatching(/^-ERR Another child process is active .* BGSAVE SCHEDULE queues/),
    '+Background saving scheduled',
  ]);
  await written(2);
  expect(await ask(client, 'BGSAVE')).toEqual(['+Background saving started']);
});

it('SAVE says that it failed', async () => {
  vi.spyOn(node.parts.snapshotter!, 'takeNow').mockResolvedValue(false);
  const [reply] = await ask(client, 'SAVE');
  expect(reply).toMatch(/^-ERR the snapshot could not be written/);
});

it('in a transaction they answer as in Redis', async () => {
  expect(await ask(client, 'MULTI', 'SAVE', 'EXEC')).toEqual([
    '+OK',
    '-ERR Command not allowed inside a transaction',
    '-EXECABORT Transaction discarded because of previous errors.',
  ]);
  expect((await ask(client, 'MULTI', 'BGSAVE', 'SET k v', 'EXEC')).at(-1)).toBe(
    '[+Background saving scheduled +OK]',
  );
});
