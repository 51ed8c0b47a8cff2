/** A node that may open few files: it takes fewer clients, and lives on when none are left. */

import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { freePorts, program, waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-files-'));
const ends: (() => void)[] = [];
afterAll(() => {
  for (const end of ends) end();
  rmSync(dir, { recursive: true, force: true });
});

/** A cluster of one under a limit of open files. */
async function startNode(name: string, files: number) {
  const [client, peer, http] = await freePorts(3);
  const words = [
    ...['start', '--id', 'n1', '--data-dir', path.join(dir, name)],
    ...['--http-listen', `127.0.0.1:${http}`],
    ...['--client-listen', `127.0.0.1:${client}`, '--peer-listen', `127.0.0.1:${peer}`],
    ...['--initial-cluster', `n1=127.0.0.1:${peer}`],
  ];
  const shell = ['-c', 'ulimit -n "$0" && exec "$@"', String(files), process.execPath, program];
  const child = spawn('/bin/sh', [...shell, ...words], { stdio: 'pipe' });
  ends.push(() => child.kill('SIGKILL'));
  const node = { child, port: client!, http: http!, log: '' };
  child.stdout.on('data', (chunk) => {
    node.log += chunk;
  });
  await waitFor('readiness', async () => (await isReady(node.http)) || null);
  await waitFor('a leader', async () => {
    const asker = open(node.port);
    const reply = await ask(asker, 'SET k v').finally(() => asker.destroy());
    return reply === '+OK\r\n' ? true : null;
  });
  return node;
}

/** Waits for the node to close the connection, so that it no longer counts toward the limit. */
async function isReady(port: number): Promise<boolean> {
  const socket = open(port);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  const answer = await ask(
    socket,
    'GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n',
  );
  await closed;
  return answer.startsWith('HTTP/1.1 200 ');
}

function open(port: number): Socket {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  ends.push(() => socket.destroy());
  return socket;
}

function ask(socket: Socket, line: string): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', (data) => resolve(data.toString()));
    socket.once('close', () => resolve('closed'));
    socket.write(`${line}\r\n`);
  });
}

it('maxclients is reduced to the limit, with a warning', async () => {
  const node = await startNode('fitted', 148);
  expect(node.log).toContain('maxclients is 20 instead of 10000');
  const clients = Array.from({ length: 40 }, () => open(node.port));
  const replies = await Promise.all(clients.map((client) => ask(client, 'PING')));
  expect(replies.filter((reply) => reply === '+PONG\r\n')).toHaveLength(20);
  expect(replies.filter((reply) => /^-ERR max number of clients reached/.test(reply))).toHaveLength(
    20,
  );
  const served = clients[replies.indexOf('+PONG\r\n')]!;
  expect(await ask(served, 'CONFIG GET maxclients')).toContain('\r\n20\r\n');
  expect(await ask(served, 'CONFIG SET maxclients 21')).toContain('allow at most 20');
  expect(await ask(served, 'CONFIG SET maxclients 19')).toBe('+OK\r\n');
});

/** The status and the body of an answer over HTTP, on a connection that stays open. */
async function get(port: number, path: string): Promise<string> {
  const lines = [`GET ${path} HTTP/1.1`, 'host: localhost', 'authorization: Bearer any', ''];
  const answer = await ask(open(port), lines.join('\r\n'));
  return answer.replace(/^HTTP\/1.1 (\d+) .*\r\n\r\n/s, '$1 ');
}

it.each(['Redis clients first', 'HTTP clients first'])(
  'all listeners share the limit: %s',
  async (order) => {
    const node = await startNode(order, 200);
    const redis = async () => {
      const replies = Array.from({ length: 150 }, () => ask(open(node.port), 'PING'));
      return (await Promise.all(replies)).filter((reply) => reply === '+PONG\r\n').length;
    };
    const http = async () => {
      const answers = await Promise.all(
        Array.from({ length: 150 }, () => get(node.http, '/get/k')),
      );
      const refused = answers.filter((answer) =>
        /^503 {"error":"ERR max number of clients reached; nothing was done/.test(answer),
      );
      const served = answers.filter((answer) => /^200 {"result":"v"}/.test(answer));
      expect(refused.length + served.length).toBe(150);
      return served.length;
    };
    if (order.startsWith('Redis')) {
      expect(await redis()).toBe(72);
      expect(await http()).toBe(0);
    } else {
      // Idle ones make room for others.
      expect(await http()).toBeGreaterThanOrEqual(72);
      await redis();
    }
    expect(readdirSync(`/proc/${node.child.pid}/fd`).length).toBeLessThan(180);
    expect(await get(node.http, '/livez')).toBe('200 ok\n');
    expect(await get(node.http, '/readyz')).toMatch(/^200 /);
    expect(node.child.exitCode).toBeNull();
  },
);

it('a limit that falls below the number of open files does not end the node', async () => {
  needs('prlimit');
  const node = await startNode('lowered', 1024);
  const pid = node.child.pid!;
  const first = open(node.port);
  expect(await ask(first, 'PING')).toBe('+PONG\r\n');
  const openFiles = readdirSync(`/proc/${pid}/fd`).length;
  expect(spawnSync('prlimit', ['--pid', `${pid}`, `--nofile=${openFiles + 5}:`]).status).toBe(0);
  const others = Array.from({ length: 20 }, () => open(node.port));
  // Those that find no descriptor are closed.
  await waitFor('a refusal', () => (others.some((other) => other.closed) ? true : null));
  for (const line of ['INFO', 'MEMORY STATS', 'MEMORY MALLOC-STATS', 'MEMORY DOCTOR']) {
    expect(await ask(first, line)).toMatch(/^[$*]/);
  }
  expect(await ask(first, 'SET k v')).toBe('+OK\r\n');
  expect(node.child.exitCode).toBeNull();
});
