/**
 * Nothing looks at a buffer after the pool has freed it. Overwriting free pages can't show that,
 * because it doesn't change a view's length. So these nodes have a tiny pool that really detaches
 * its buffers, and values of all sizes around that limit take each path through them.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { readBackup } from '../../../src/admin/restore/restore.js';
import { type AssembledNode, startNode } from '../../../src/assembly/start-node.js';
import { EntryMemory } from '../../../src/codec/entry-memory.js';
import { SpareBuffers } from '../../../src/codec/spare-buffers.js';
import { newestLevel } from '../../../src/levels.js';
import { KiB } from '../../../src/limits.js';
import { ReplyMemory } from '../../../src/resp/reply-memory.js';
import { freeBuffers } from '../../../src/runtime/free-buffers.js';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { freePorts } from '../../../src/testing/ports.js';
import { entriesIn } from '../../features/changes/feed-entry.js';
import { waitFor } from '../../harness/processes/shared/wait-for.js';
import { startRealNode } from '../../harness/scenario/real-node.js';
import { asFlags, faultTexts, type Given, TestNode } from '../../harness/scenario/test-node.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';

const real = currentLimits();
afterEach(() => {
  vi.restoreAllMocks();
  setLimits(real);
});

/** Two sizes per size class, from those that share pages to those that the pool refuses. */
const sizes = Array.from({ length: 54 }, (_, nth) => Math.round(6 * KiB * 2 ** (nth / 8)));
const valueFor = (key: string, bytes: number) => key.padEnd(bytes, `${key}/`);

/** Returns a function that counts the buffers that have been freed. */
function shrinkPools(poolBytes: number, keepsBuffers: boolean): () => number {
  // Entries leave the core's window and the journal early, so that their pages are released.
  setLimits({
    entryPageBytes: 16 * KiB,
    spareEntryPagesMin: 1,
    logWindowBytesMax: 1,
    journalDelayMs: 1,
  });
  let freed = 0;
  const free = (buffer: ArrayBuffer) => {
    freeBuffers([new Uint8Array(buffer)]);
    if (buffer.byteLength === 0) freed++;
  };
  const { limitSpare } = EntryMemory.prototype;
  vi.spyOn(EntryMemory.prototype, 'limitSpare').mockImplementation(function (this: EntryMemory) {
    limitSpare.call(this, poolBytes, free);
  });
  const { give } = SpareBuffers.prototype;
  vi.spyOn(SpareBuffers.prototype, 'give').mockImplementation(function (this: SpareBuffers, bytes) {
    give.call(this, bytes);
    if (!keepsBuffers) this.clear();
  });
  return () => freed;
}

/** A member of a cluster, in the process of the test. */
class Member extends TestNode {
  override host!: AssembledNode;

  async start(flags: Given): Promise<void> {
    const dataDir = mkdtempSync(path.join(tmpdir(), 'tgcache-pool-'));
    const config = nodeConfig(asFlags({ id: this.id, 'data-dir': dataDir, ...flags }));
    const logger = this.newLogger(() => {});
    this.host = await startNode(config, { logger, configFile: null, onShutdownCommand() {} });
    let failure: Error | null = null;
    // A node that has failed answers nothing, so its clients would wait until the test times out.
    void this.host.failed.then((error) => {
      failure = error;
      this.closeClients();
    });
    onTestFinished(async () => {
      this.closeClients();
      await this.host.stop();
      rmSync(dataDir, { recursive: true });
      expect(failure).toBeNull();
      expect(this.log.filter(({ text }) => faultTexts.includes(text))).toEqual([]);
    });
  }
}

/** Starts three nodes, and returns them with the leader first. */
async function startThree(): Promise<Member[]> {
  const ports = await freePorts(9);
  const address = (nth: number) => `127.0.0.1:${ports[nth]}`;
  const nodes = [0, 1, 2].map(
    (nth) => new Member(`n${nth}`, ports[nth]!, ports[3 + nth]!, (options) => connect(options)),
  );
  const members = nodes.map(({ id }, nth) => `${id}=${address(6 + nth)}`).join(',');
  const start = (node: Member, nth: number) =>
    node.start({
      'client-listen': address(nth),
      'http-listen': address(3 + nth),
      'peer-listen': address(6 + nth),
      'initial-cluster': members,
      durability: 'os',
    });
  await Promise.all(nodes.map(start));
  await waitFor(
    'the level',
    () => nodes.every(({ group }) => group.level === newestLevel()) || null,
  );
  const isLeader = ({ host }: Member) => host.driver!.core.readyToServe;
  const leader = await waitFor('a leader', () => nodes.find(isLeader) ?? null);
  return [leader, ...nodes.filter((node) => node !== leader)];
}

async function* backupOf(node: Member): AsyncGenerator<Buffer> {
  const redis = node.ioredis();
  await redis.call('TGCACHE', 'BACKUP', 'START');
  for (;;) {
    const piece = await redis.callBuffer('TGCACHE', 'BACKUP', 'NEXT');
    if (piece === null) break;
    yield piece as Buffer;
  }
  await redis.call('TGCACHE', 'BACKUP', 'DONE');
}

it.each([
  ['is smaller than some of its pages', 300 * KiB, true],
  ['frees every buffer that it gets back', 450 * KiB, false],
])(
  'values of all sizes arrive intact if the pool %s',
  async (_, poolBytes, keepsBuffers) => {
    const countFreed = shrinkPools(poolBytes, keepsBuffers);
    const nodes = await startThree();
    const [leader, follower] = nodes as [Member, Member];
    const linked = await startRealNode();
    onTestFinished(() => linked.stop());
    await linked.command(
      'TGCACHE',
      'LINK',
      'ADD',
      'home',
      `127.0.0.1:${follower.port}`,
      'AS',
      'copy',
      'PREFIX',
      'k:',
    );
    const [atLeader, atFollower, atLinked] = [
      leader.ioredis(),
      follower.ioredis(),
      linked.ioredis(),
    ];
    const reader = follower.ioredis();
    const readChanges = async (id: string, ...options: string[]) =>
      entriesIn(await reader.call('XREAD', ...options, 'STREAMS', 'tgcache:changes:k:', id));
    let position = (await readChanges('$'))[0]!.id;

    const put = (node: Member) => async (key: string, body: string) =>
      expect((await node.http('PUT', `/v1/keys/${key}`, { body })).status).toBeLessThan(300);
    const writers = {
      'k:leader': (key: string, value: string) => atLeader.set(key, value),
      'k:follower': (key: string, value: string) => atFollower.set(key, value),
      'k:transaction': (key: string, value: string) => atFollower.multi().set(key, value).exec(),
      'k:script': (key: string, value: string) =>
        atFollower.eval("return redis.call('SET', KEYS[1], ARGV[1])", 1, key, value),
      'k:leader-http': put(leader),
      'k:follower-http': put(follower),
    };
    const keys = Object.keys(writers);

    for (const [nth, bytes] of sizes.entries()) {
      const expectIntact = (where: string, key: string, value: unknown) =>
        expect(value === valueFor(key, bytes), `${key} of ${bytes} bytes ${where}`).toBe(true);
      // The backup is written, sent and verified while the values are being replaced.
      const backup = nth % 5 === 4 ? readBackup('backup', backupOf(nodes[nth % 3]!)) : null;
      await Promise.all(
        Object.entries(writers).map(([key, write]) => write(key, valueFor(key, bytes))),
      );
      for (const unseen = new Set(keys); unseen.size > 0; ) {
        for (const { id, key, value } of await readChanges(position, 'BLOCK', '0')) {
          position = id;
          if (key !== undefined && unseen.delete(key)) expectIntact('in the stream', key, value);
        }
      }
      for (const key of keys) {
        const { body } = await nodes[nth % 3]!.http('GET', `/v1/keys/${key}`);
        expectIntact('over HTTP', key, body.toString());
        await waitFor('the link', async () => (await atLinked.strlen(key)) === bytes || null);
        expectIntact('in the linked cluster', key, await atLinked.get(key));
      }
      if (backup !== null) expect((await backup).machine.keyspace.sizeOf(0)).toBe(keys.length);
    }
    expect(countFreed()).toBeGreaterThan(sizes.length);
  },
  180_000,
);

it('replies arrive intact if their buffers are freed as soon as they have been sent', async () => {
  setLimits({ replyMemoryBytesMax: 0 });
  const give = vi.spyOn(ReplyMemory.prototype, 'give');
  const node = await startRealNode();
  onTestFinished(() => node.stop());
  const keys = sizes.map((bytes) => `k:${bytes}`);
  const values = keys.map((key, nth) => valueFor(key, sizes[nth]!));
  // A large value is only copied if the socket is full, but a list of small elements always is.
  const elements = Array.from({ length: 2000 }, (_, nth) => valueFor(`e:${nth}`, KiB));
  const writer = node.ioredis();
  await writer.mset(keys.flatMap((key, nth) => [key, values[nth]!]));
  await writer.rpush('list', ...elements);
  const readAll = async () => {
    const redis = node.ioredis();
    for (let round = 0; round < 3; round++) {
      const [list, ...replies] = await Promise.all([
        redis.lrange('list', 0, -1),
        ...keys.map((key) => redis.get(key)),
      ]);
      expect(list).toEqual(elements);
      expect(keys.filter((_, nth) => replies[nth] !== values[nth])).toEqual([]);
    }
  };
  await Promise.all([readAll(), readAll(), readAll()]);
  expect(give.mock.calls.some(([buffer]) => buffer.length === 0)).toBe(true);
});
