/**
 * Backs up three real shards while clients write, and restores the last backup alongside them.
 * test/features/shard-backups/waiting-writes.slow.test.ts checks how long the writes wait.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import type { ShardsReport } from '../../../../src/admin/shards/shards.js';
import { tagOfSlot } from '../../../../src/statemachine/api/slots.js';
import { RespPipe } from '../../../harness/conformance/resp-pipe.js';
import { freeBasePort, program } from '../../../harness/processes/clusters.js';

const [keysOfShard, atOnce, rounds] = [100_000, 5000, 10];

/** A client at one node, with the hash tag of a slot that its shard owns. */
interface Writer {
  readonly pipe: RespPipe;
  readonly tag: string;
}

async function fill({ pipe, tag }: Writer): Promise<void> {
  for (let from = 0; from < keysOfShard; from += atOnce) {
    const set = (_: unknown, at: number) => ['SET', `${tag}${from + at}`, 'x'.repeat(100)];
    const replies = await pipe.ask(Array.from({ length: atOnce }, set));
    expect(replies.filter(({ raw }) => raw[0] === '-')).toEqual([]);
  }
}

/** Writes until the command has finished, and expects every write to succeed. */
async function writeDuring(writers: readonly Writer[], command: Promise<unknown>): Promise<void> {
  let isOver = false;
  const write = async ({ pipe, tag }: Writer) => {
    for (; !isOver; await sleep(2)) {
      expect((await pipe.ask([['SET', `${tag}0`, 'y']]))[0]!.raw).toBe('+OK\r\n');
    }
  };
  await Promise.all([...writers.map(write), command.finally(() => (isOver = true))]);
}

it('no write fails during backups of large shards, and the last backup restores', async () => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-shard-backup-'));
  const run = async (line: string) =>
    (await promisify(execFile)(process.execPath, [program, ...line.split(' ')], { cwd })).stdout;
  const start = async (flags: string) =>
    run(`cluster start --detach ${flags} --base-port ${await freeBasePort(3, [0, 100, 200])}`);
  const statusIn = async (dir: string): Promise<ShardsReport> =>
    JSON.parse(await run(`shard status --json --dir ${dir}`));
  onTestFinished(async () => {
    await Promise.allSettled(['live', 'copy'].map((dir) => run(`cluster stop --dir ${dir}`)));
    rmSync(cwd, { recursive: true });
  });
  await start('--dir live --shards 3');
  const writers: Writer[] = [];
  for (const { nodes, slots } of (await statusIn('live')).shards) {
    // One client writes at the leader, and one through a follower.
    for (const { address } of nodes.slice(0, 2)) {
      const pipe = await RespPipe.open(Number(address.split(':')[1]), 2);
      onTestFinished(() => pipe.close());
      writers.push({ pipe, tag: tagOfSlot(slots[0]![0]) });
    }
    await fill(writers.at(-2)!);
  }
  for (let round = 0; round < rounds; round++) {
    await writeDuring(writers, run('backup create one.backup --dir live/s1'));
    await writeDuring(writers, run(`shard backup all-${round} --dir live`));
  }

  await start(`--dir copy --restore all-${rounds - 1}`);
  for (const dir of ['copy', 'live']) {
    const found = (await statusIn(dir)).shards.map(({ nodes, report }) => [
      nodes.length,
      report!.keys,
    ]);
    expect(found, dir).toEqual(Array(3).fill([3, keysOfShard]));
  }
}, 600_000);
