/** The servers between which the tests move keys: three versions, alone or as a cluster. */

import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { type Command, type Reply, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { RedisProcess } from '../../harness/processes/redis-process.js';

export const versions = ['Redis 7.0', 'Redis 8.8', 'Valkey 9.1'] as const;
export type Version = (typeof versions)[number];

/** A reply as texts with one character for each byte. An error begins with a minus. */
export type Plain = string | readonly Plain[];

function plain({ raw, elements }: Reply): Plain {
  if (elements !== null) return elements.map(plain);
  if (raw.startsWith('$')) return raw.slice(raw.indexOf('\r\n') + 2, -2);
  return raw.slice(raw.startsWith('-') ? 0 : 1, -2);
}

/** One server, the masters of a cluster, or a node of tgcache. */
export class Side {
  private constructor(
    readonly ports: readonly number[],
    private readonly pipes: readonly RespPipe[],
    private readonly processes: readonly RedisProcess[],
  ) {}

  static async at(ports: readonly number[], processes: readonly RedisProcess[] = []) {
    const pipes = await Promise.all(ports.map((port) => RespPipe.open(port, 2)));
    return new Side(ports, pipes, processes);
  }

  get url(): string {
    return `redis://127.0.0.1:${this.ports[0]}`;
  }

  /** Returns each master as a side of its own. */
  get masters(): Side[] {
    return this.pipes.map((pipe, at) => new Side([this.ports[at]!], [pipe], []));
  }

  /** Sends the commands to all masters, which refuse the keys of the others. */
  async ask(commands: readonly Command[]): Promise<Plain[]> {
    const replies = await Promise.all(this.pipes.map((pipe) => pipe.ask(commands)));
    const isHere = ({ raw }: Reply) => !raw.startsWith('-MOVED ');
    return commands.map((_, at) => plain(replies.map((each) => each[at]!).find(isHere)!));
  }

  /** Like ask(), for commands with blanks between their words. Throws if one fails. */
  async run(...commands: readonly (string | Command)[]): Promise<Plain[]> {
    const all = commands.map((each) => (typeof each === 'string' ? each.split(' ') : each));
    const replies = await this.ask(all);
    const at = replies.findIndex((reply) => /^-[A-Z]/.test(String(reply)));
    if (at >= 0) throw new Error(`${all[at]!.join(' ').slice(0, 200)}: ${replies[at]}`);
    return replies;
  }

  /** Deletes all keys, functions and users. */
  async empty(): Promise<void> {
    const [users] = await this.run('ACL USERS', 'FLUSHALL', 'FUNCTION FLUSH', 'SELECT 0');
    const others = (users as string[]).filter((name) => name !== 'default');
    if (others.length > 0) await this.run(['ACL', 'DELUSER', ...others]);
  }

  async stop(): Promise<void> {
    for (const pipe of this.pipes) pipe.close();
    await Promise.all(this.processes.map((each) => each.stop()));
  }
}

function startProcess(version: Version, dir: string, more: readonly string[]) {
  const own = mkdtempSync(path.join(dir, 'server-'));
  const replication = ['--repl-diskless-sync-delay', '0', '--repl-backlog-size', '16mb'];
  const flags = ['--dir', own, ...replication, ...more];
  if (version === 'Redis 7.0') return RedisProcess.start(flags);
  return version === 'Redis 8.8'
    ? RedisProcess.startNewest(flags)
    : RedisProcess.startValkey(flags);
}

export async function startServer(version: Version, dir: string, ...more: readonly string[]) {
  const server = await startProcess(version, dir, more);
  return Side.at([server.port], [server]);
}

/** Starts two masters. Those of Valkey have 24 databases. */
export async function startMasters(version: Version, dir: string): Promise<Side> {
  const busPorts = await freePorts(2);
  const databases = version === 'Valkey 9.1' ? ['--cluster-databases', '24'] : [];
  const flags = ['--cluster-enabled', 'yes', ...databases, '--cluster-port'];
  const servers = await Promise.all(
    busPorts.map((port) => startProcess(version, dir, [...flags, String(port)])),
  );
  const side = await Side.at(
    servers.map(({ port }) => port),
    servers,
  );
  const [first, second] = side.masters as [Side, Side];
  await first.run('CLUSTER ADDSLOTSRANGE 0 8191', 'CLUSTER SET-CONFIG-EPOCH 1');
  await second.run('CLUSTER ADDSLOTSRANGE 8192 16383', 'CLUSTER SET-CONFIG-EPOCH 2');
  await second.run(`CLUSTER MEET 127.0.0.1 ${first.ports[0]} ${busPorts[0]}`);
  for (const master of [first, second]) {
    const isUp = async () => String(await master.run('CLUSTER INFO')).includes('state:ok');
    await waitFor(`a cluster of ${version}`, async () => (await isUp()) || null);
  }
  return side;
}
