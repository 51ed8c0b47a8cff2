/**
 * The configuration for HAProxy in docs/operate/proxies.md, in front of servers that fail its
 * checks.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { readHaproxyConfig } from '../../harness/processes/haproxy.js';
import { needs } from '../../harness/processes/tools.js';

/** Answers the checks of HAProxy, except for the next `ignored` ones, and echoes anything else. */
async function startServer(port: number) {
  const counts = { ignored: 0, answered: 0 };
  const server = createServer((socket) => {
    // HAProxy resets the connections of its checks.
    socket.on('error', () => socket.destroy());
    socket.on('data', (bytes) => {
      if (!String(bytes).includes('GET /readyz')) socket.write(bytes);
      else if (counts.ignored > 0) counts.ignored--;
      else socket.end('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n', () => counts.answered++);
    });
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return counts;
}

/** Resolves to false if the connection is closed before the word comes back. */
function echoes(socket: Socket): Promise<boolean> {
  if (socket.destroyed) return Promise.resolve(false);
  socket.write('word');
  return new Promise((resolve) => {
    socket.once('data', () => resolve(true));
    socket.once('close', () => resolve(false));
  });
}

it('bears two slow checks, avoids dead nodes, and leaves one that hangs', async () => {
  needs('haproxy');
  const ports = await freePorts(4);
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-haproxy-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = path.join(dir, 'haproxy.cfg');
  writeFileSync(
    file,
    readHaproxyConfig()
      .replace(/:(?:6379|700(\d))\b/g, (_, node = 0) => `:${ports[node]}`)
      .replace(/ port \d+/g, ''),
  );
  // Only the last of the three nodes runs.
  const checks = await startServer(ports[3]!);
  const haproxy = spawn('haproxy', ['-db', '-q', '-f', file], { stdio: 'ignore' });
  onTestFinished(() => void haproxy.kill('SIGKILL'));
  // Right after its start, HAProxy gives a server up at the first failed check.
  await waitFor('the first checks', () => checks.answered >= 3 || null);
  const client = await waitFor('a connection through HAProxy', async () => {
    const socket = connect(ports[0]!, '127.0.0.1');
    socket.on('error', () => socket.destroy());
    return (await echoes(socket)) ? socket : null;
  });
  onTestFinished(() => void client.destroy());

  checks.ignored = 2;
  await waitFor('two slow checks', () => checks.ignored === 0 || null);
  const { answered } = checks;
  await waitFor('the next check', () => checks.answered > answered + 1 || null);
  expect(await echoes(client)).toBe(true);

  checks.ignored = Number.POSITIVE_INFINITY;
  await waitFor('the end of the connection', () => client.destroyed || null);
});
