/**
 * SYNC and REPLCONF, with which `redis-cli --rdb` gets an RDB file. No changes follow the file, so
 * servers that want to replicate are refused.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { limits } from '../../limits.js';
import { Code } from '../../move/rdb/codes.js';
import { headerFor, libraryParts } from '../../move/rdb/rdb-writer.js';
import { openUnnamed } from '../../move/unnamed-file.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { SecurityLog } from '../../server/acl/security-log.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandTable } from '../../server/command-table.js';
import { type LocalSpec, local, type Outcome } from '../../server/local-spec.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import { Crc64 } from '../../statemachine/api/bytes.js';
import { freeBytes } from '../../storage/files.js';
import { KeyCopy } from './key-copy.js';
import { KeySpool } from './key-spool.js';
import { exportLimits } from './limits.js';

export interface SyncParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly listeners: KeyListeners;
  readonly dataDir: string;
  readonly securityLog: SecurityLog;
}

const needsAllKeys =
  'NOPERM the file contains all data: the user needs the permission to read all keys (~*)';
const noReplicas = "ERR a node has no replicas: replicate from 'tgcache-node export serve'";
const busy = 'ERR this node writes an RDB file for another client: try later, or at another node';
const notNow = 'TRYAGAIN no leader confirmed in time that this node has all changes';
const checksumBytes = 8;
/** How often we send an empty line as a keep-alive. Clients ignore those before the file starts. */
const aliveEveryMs = 1000;
const emptyLine = Buffer.from('\n');
/** How often we check whether a slow client has read enough for us to send more. */
const unreadCheckMs = 2;

const described = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
} as const;

export class SyncCommands {
  /** The clients that have sent REPLCONF LISTENING-PORT, and so want to replicate. */
  private readonly replicas = new WeakSet<Client>();
  /** The clients that have asked for only the functions. */
  private readonly withoutKeys = new WeakSet<Client>();
  private isBusy = false;
  /** The monotonic time of the last keep-alive. */
  private aliveAtMs = 0;

  readonly commands: readonly LocalSpec[] = [
    local(
      'sync',
      1,
      {
        ...described,
        flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
        summary: 'Returns all keys and functions as an RDB file.',
      },
      (client, _args, reply) => this.sync(client, reply),
    ),
    local(
      'replconf',
      -1,
      {
        ...described,
        flags: ['admin', 'noscript', 'loading', 'stale', 'allow_busy', 'no_multi'],
        since: '3.0.0',
        summary: 'Chooses what SYNC returns.',
      },
      (client, args, reply) => this.configure(client, args, reply),
    ),
  ];

  constructor(private readonly parts: SyncParts) {}

  private configure(client: Client, args: Args, reply: ReplySink): void {
    if (args.count % 2 === 0) return reply.error('ERR syntax error');
    for (let at = 1; at < args.count; at += 2) {
      if (args.is(at, 'LISTENING-PORT')) {
        this.replicas.add(client);
        return reply.error(noReplicas);
      }
      if (args.is(at, 'RDB-FILTER-ONLY') && args.is(at + 1, 'FUNCTIONS')) {
        this.withoutKeys.add(client);
      } else if (!args.is(at, 'CAPA') && !args.is(at, 'RDB-ONLY')) {
        return reply.error(`ERR Unrecognized REPLCONF option: ${args.printed(at)}`);
      }
    }
    reply.ok();
  }

  private sync(client: Client, reply: ReplySink): Outcome {
    if (!client.user.readsAll(this.parts.table.named('sync')!)) return reply.error(needsAllKeys);
    if (this.replicas.has(client)) return reply.error(noReplicas);
    if (this.isBusy) return reply.error(busy);
    this.isBusy = true;
    return this.answer(client).finally(() => {
      this.isBusy = false;
    });
  }

  private async answer(client: Client): Promise<void> {
    const { clock, dataDir, group } = this.parts;
    if (!(await group.catchUp())) return client.reply.error(notNow);
    this.aliveAtMs = clock.monotonicMs();
    let isBegun = false;
    try {
      const file = await openUnnamed(dataDir);
      try {
        const { length, pieces } = await this.write(client, new KeySpool(file));
        isBegun = true;
        this.parts.securityLog.record('export-started', client, { by: 'sync' });
        await this.send(client, Buffer.from(`$${length}\r\n`));
        for await (const piece of pieces) await this.send(client, piece);
        client.finish();
      } finally {
        await file.close();
      }
    } catch (error) {
      // The client sees that a file is shorter than announced.
      if (isBegun) client.close();
      else client.reply.error(`ERR the RDB file cannot be written: ${(error as Error).message}`);
    }
  }

  /** Returns the RDB file. The spool is read twice, because its length must be sent first. */
  private async write(client: Client, spool: KeySpool) {
    const { report } = this.parts;
    let libraries = report.libraries();
    const onMoment = () => {
      libraries = report.libraries();
    };
    const hasKeys = !this.withoutKeys.has(client);
    const rounds = hasKeys ? await this.copyKeys(client, spool, onMoment) : new Uint8Array(0);
    const head = Buffer.concat([headerFor(spool.kindMax), ...libraryParts(libraries)]);
    async function* parts(): AsyncGenerator<Uint8Array, void, void> {
      yield head;
      yield* spool.records(rounds);
      yield Uint8Array.of(Code.end);
    }
    let length = checksumBytes;
    for await (const part of parts()) {
      length += part.length;
      this.keepAlive(client);
    }
    return { length, pieces: withChecksum(parts()) };
  }

  /** Writes the keys to the spool, and returns the `rounds` of the finished copy. */
  private async copyKeys(client: Client, spool: KeySpool, onMoment: () => void) {
    const { clock, dataDir, group, listeners } = this.parts;
    const free = await freeBytes(dataDir);
    const copy: KeyCopy = new KeyCopy(group, spool, () => {
      listeners.remove(copy);
      onMoment();
    });
    listeners.add(copy);
    try {
      await group.untilKeys();
      while (!copy.step()) {
        // Leave the other half for the log and snapshots, because the node stops if they run out of
        // space.
        if (spool.length > free / 2) {
          throw new Error('it would take more than half of the free space in the data directory');
        }
        if (spool.unwrittenBytes >= exportLimits.syncPieceBytes) await spool.flush();
        else await new Promise<void>((resolve) => clock.nextIteration(resolve));
        this.keepAlive(client);
        await group.untilKeys();
      }
      await spool.flush();
      return copy.rounds;
    } finally {
      listeners.remove(copy);
      copy.close();
    }
  }

  /** Throws if the client has gone. */
  private keepAlive(client: Client): void {
    const nowMs = this.parts.clock.monotonicMs();
    if (client.closed) throw new Error('the client has gone');
    if (nowMs - this.aliveAtMs < aliveEveryMs) return;
    this.aliveAtMs = nowMs;
    client.reply.raw(emptyLine);
    client.scheduleFlush();
  }

  /** Waits until the client has read most of what it got before. */
  private async send(client: Client, bytes: Uint8Array): Promise<void> {
    const { clock } = this.parts;
    const untilMs = clock.monotonicMs() + limits.backupSilenceMsMax;
    while (client.buffers.outputBytes > exportLimits.syncPieceBytes && !client.closed) {
      if (clock.monotonicMs() > untilMs) throw new Error('the client does not read');
      await new Promise<void>((resolve) => clock.after(unreadCheckMs, resolve));
    }
    if (client.closed) throw new Error('the client has gone');
    client.reply.raw(bytes);
    client.scheduleFlush();
  }
}

async function* withChecksum(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const checksum = new Crc64();
  for await (const part of parts) {
    checksum.add(part, 0, part.length);
    yield part;
  }
  yield checksum.sum();
}
