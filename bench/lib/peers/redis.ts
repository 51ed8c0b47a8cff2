/** redis-server alone, and as a primary with two replicas. */

import { execFileSync, spawnSync } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type RedisServer,
  type RedisServerOptions,
  startRedisServer,
} from '../../../test/harness/processes/shared/redis-server.js';
import { ask, type Peer, until } from './peer.js';

export const appendfsyncAlways = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
export const noPersistence = ['--save', '', '--appendonly', 'no'];

export function isInstalled(command: string): boolean {
  return spawnSync(command, ['--version']).status === 0;
}

export function versionOf(program: string): string {
  if (!isInstalled(program)) throw new Error(`This benchmark needs ${program}: install it`);
  const [number] = /\d+\.\d+\.\d+/.exec(String(execFileSync(program, ['--version'])))!;
  return `${program} ${number}`;
}

/** Puts the folder in which the system tests keep Redis 8.8 first in `PATH`. */
export function preferRedis8(): void {
  const folder = fileURLToPath(
    new URL('../../../../node_modules/.cache/redis-8/bin', import.meta.url),
  );
  process.env.PATH = `${folder}${path.delimiter}${process.env.PATH}`;
}

const moduleProbes = { JSON: 'JSON.TYPE none', BF: 'BF.CARD none' };

/** Redis has these modules from version 8 on, but not in the builds of all distributions. */
export async function hasModule(port: number, prefix: keyof typeof moduleProbes): Promise<boolean> {
  return !(await ask(port, moduleProbes[prefix])).startsWith('-');
}

/** Resolves once the server executes commands. */
export async function startServer(
  flags: readonly string[],
  options: RedisServerOptions = {},
): Promise<RedisServer> {
  const server = await startRedisServer(flags, options);
  await until('a reply to PING', async () => /^\+PONG/.exec(await ask(server.port, 'PING')));
  return server;
}

export async function startRedis(name: string, flags: readonly string[]): Promise<Peer> {
  const { runner, port } = await startServer(flags);
  return { name, ports: [port], pids: () => [runner.pid], stop: () => runner.remove() };
}

/** Starts two replicas of the server at this port, and waits until they have its keys. */
export async function startReplicas(
  port: number,
  flags: readonly string[],
): Promise<RedisServer[]> {
  const follow = [...flags, '--replicaof', '127.0.0.1', String(port)];
  const replicas = [await startServer(follow), await startServer(follow)];
  await until('the replicas', async () => {
    const info = await ask(port, 'INFO replication');
    return (info.match(/state=online/g) ?? []).length === 2 ? true : null;
  });
  return replicas;
}

export async function startReplicated(name: string, flags: readonly string[]): Promise<Peer> {
  const primary = await startServer(flags);
  const replicas = await startReplicas(primary.port, flags);
  const all = [primary, ...replicas];
  return {
    name,
    ports: [primary.port],
    pids: () => all.map(({ runner }) => runner.pid),
    stop: async () => {
      await Promise.all(all.map(({ runner }) => runner.remove()));
    },
  };
}
