import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { limits } from '../../../src/limits.js';
import { IoProcesses } from '../../../src/net/io/io-processes.js';
import { RemoteSocket } from '../../../src/net/io/remote-socket.js';
import { netLimits } from '../../../src/net/limits.js';
import { RespListener } from '../../../src/server/resp/resp-listener.js';
import { freePorts } from '../../../src/testing/ports.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { childrenOf } from '../../harness/processes/shared/child-processes.js';
import { watchFor } from '../../harness/processes/shared/wait-for.js';
import { type Client, encode, type Given } from '../../harness/scenario/index.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { blockedAt, clientsOf } from '../../harness/scenario/situations.js';
import { makeAuthority, writePem } from '../../net/certificates.js';

let node: RealNode;
const folders: string[] = [];
/** Processes that other tests have started. */
let others: readonly number[] = [];

afterEach(async () => {
  vi.restoreAllMocks();
  await node.stop();
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});

async function start(count: number, settings: Given = {}): Promise<void> {
  others = childrenOf(process.pid);
  node = await startRealNode({ 'io-processes': count, ...settings });
}

const open = () => node.connect();
const warnings = () =>
  node.log
    .filter(({ level }) => level === 'warn')
    .map(({ text }) => text)
    .filter((text) => text.includes('I/O process'));

/** Opens a further port whose I/O process runs this text, as no setting chooses the program. */
async function startProgram(text: string) {
  await start(0);
  const warned: string[] = [];
  const logger = { warn: (_: unknown, warning: string) => void warned.push(warning) };
  const ioProcesses = new IoProcesses({ count: 1, logger, program: write(text) });
  const onError = (what: string, error: unknown) => {
    throw new Error(what, { cause: error });
  };
  const listener = new RespListener(node.server, {
    host: '127.0.0.1',
    port: 0,
    ioProcesses,
    onError,
  });
  await listener.open();
  onTestFinished(async () => {
    await listener.close();
    ioProcesses.stop();
  });
  const ping = async () => (await node.connect({ port: listener.port })).call('PING');
  return { warned, ping };
}

/** Writes a program that runs in place of that of the I/O processes. */
function write(text: string): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'io-process-'));
  folders.push(folder);
  const file = path.join(folder, 'program.cjs');
  writeFileSync(file, text);
  return file;
}

/** Returns the ids of the I/O processes. */
function pids(): number[] {
  return childrenOf(process.pid).filter((pid) => !others.includes(pid));
}

async function subscriber(): Promise<Client> {
  const client = await open();
  const reply = '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n';
  expect(await client.ask(encode('SUBSCRIBE', 'news'), reply.length)).toBe(reply);
  return client;
}

function publish(payload: Buffer): void {
  node.server.pubsub.deliver({ kind: 'channel', channel: 'news', payload });
}

describe('clients of I/O processes', () => {
  it('have their own address, and can be listed and killed', async () => {
    await start(2);
    const [one, other] = [await open(), await open()];
    const { localPort } = one.socket;
    one.send(encode('CLIENT', 'LIST'));
    await one.until(() => one.received.endsWith('\r\n'));
    expect(one.received).toContain(` addr=127.0.0.1:${localPort} laddr=127.0.0.1:${node.port} `);
    expect(await other.ask(encode('CLIENT', 'KILL', `127.0.0.1:${localPort}`), 5)).toBe('+OK\r\n');
    await one.rest();
    expect(await other.ask('PING\r\n', 7)).toBe('+PONG\r\n');
    other.close();
  });

  it('can be closed before their process knows them', async () => {
    await start(1);
    const listener = await subscriber();
    const [pid] = pids() as [number];
    process.kill(pid, 'SIGSTOP');
    // So the process first reads what concerns its clients, and then the new connection.
    publish(Buffer.from('hello'));
    const { connections } = node.server;
    const admit = connections.admit.bind(connections);
    const closed = new Promise<void>((resolve) => {
      connections.admit = (...args) => {
        const client = admit(...args);
        client.close();
        // The process is told at the end of the event loop iteration.
        setImmediate(() => setImmediate(resolve));
        return client;
      };
    });
    const client = await open();
    await closed;
    process.kill(pid, 'SIGCONT');
    expect(await client.rest()).toBe('');
    listener.close();
  });

  it('are passed one after the other, also if some are closed meanwhile', async () => {
    let child!: ChildProcess;
    const onChild = (message: unknown) => {
      child = (message as { process: ChildProcess }).process;
    };
    subscribe('child_process', onChild);
    await start(1).finally(() => unsubscribe('child_process', onChild));
    const send = vi.spyOn(child, 'send');
    child.kill('SIGSTOP');
    const clients = await Promise.all(Array.from({ length: 20 }, () => open()));
    await watchFor(() => node.server.clients.size === clients.length);
    expect(send.mock.calls.length).toBeLessThanOrEqual(2);
    for (const client of clientsOf(node).slice(0, 10)) client.close();
    child.kill('SIGCONT');
    await watchFor(() => clients.filter(({ closed }) => closed).length === 10);
    for (const client of clients.filter(({ closed }) => !closed)) {
      expect(await client.ask('PING\r\n', 7)).toBe('+PONG\r\n');
      client.close();
    }
  });

  it('let others be served during a long pipeline, and get all replies after its end', async () => {
    await start(1);
    const client = await subscriber();
    const [pid] = pids() as [number];
    const [command, reply] = ['PING\r\n', '*2\r\n$4\r\npong\r\n$0\r\n\r\n'];
    const count = 200_000;
    // So the process finds much input at once.
    process.kill(pid, 'SIGSTOP');
    client.socket.end(command.repeat(count));
    process.kill(pid, 'SIGCONT');
    const { stats } = node.server;
    let before = stats.commands;
    let mostPerIteration = 0;
    await watchFor(() => {
      mostPerIteration = Math.max(mostPerIteration, stats.commands - before);
      before = stats.commands;
      return client.closed;
    });
    expect(client.received === reply.repeat(count)).toBe(true);
    expect(mostPerIteration * command.length).toBeLessThan(3 * limits.clientReadBytes);
  });

  it('get replies of any length in their order, also if they read slowly', async () => {
    await start(2);
    const lengths = [1, 100, 20_000, 0, 700_000, 9000, 17_000, 3, 2_000_000, 40_000, 5, 16_384];
    const values = lengths.map((length, at) => String.fromCharCode(97 + at).repeat(length));
    const client = await open();
    client.send(values.map((value, at) => encode('SET', `key:${at}`, value)).join(''));
    await client.take(5 * values.length);
    client.socket.pause();
    const rounds = 5;
    const commands = values.map((value, at) => encode('GET', `key:${at}`) + encode('ECHO', value));
    client.send(commands.join('').repeat(rounds));
    await waitFor('a full connection', () =>
      clientsOf(node).some(({ buffers }) => buffers.isBehind) ? true : null,
    );
    client.socket.resume();
    const expected = values.map((value) => `$${value.length}\r\n${value}\r\n`.repeat(2)).join('');
    const received = await client.take(expected.length * rounds);
    expect(received === expected.repeat(rounds)).toBe(true);
    client.close();
  });
});

it('I/O processes serve clients with TLS, and report their certificates', async () => {
  const authority = await makeAuthority();
  const [own, ada] = [await authority.issue(), await authority.issue({ cn: 'ada' })];
  const folder = mkdtempSync(path.join(tmpdir(), 'io-process-'));
  folders.push(folder);
  const files = writePem(folder, { ca: authority.cert, cert: own.cert, key: own.key });
  const [tlsPort] = (await freePorts(1)) as [number];
  await start(2, {
    'tls-port': tlsPort,
    'tls-auth-clients': 'optional',
    'tls-cert-file': files.cert,
    'tls-key-file': files.key,
    'tls-ca-cert-file': files.ca,
    'tls-auth-clients-user': 'CN',
  });
  const admit = vi.spyOn(node.server.connections, 'admit');
  const connect = (certificate: object) => {
    const tls = { ca: authority.cert, ...certificate };
    return new Redis({ host: '127.0.0.1', port: tlsPort, tls, retryStrategy: () => null });
  };
  const [client, other] = [connect(ada), connect({})];
  await other.call('ACL', 'SETUSER', 'ada', 'on', 'allkeys', '+@all');
  await expect.poll(() => client.call('ACL', 'WHOAMI')).toBe('ada');
  const value = 'v'.repeat(3_000_000);
  expect(await client.set('long', value)).toBe('OK');
  expect((await other.get('long')) === value).toBe(true);
  expect(admit.mock.calls.map(([, socket]) => socket.constructor)).toEqual([
    RemoteSocket,
    RemoteSocket,
  ]);
  const foreign = connect(await (await makeAuthority('Other CA')).issue());
  await expect(foreign.ping()).rejects.toThrow();
  await expect
    .poll(() => JSON.stringify(node.log))
    .toMatch('was not issued by a CA that this node trusts');
  for (const each of [client, other, foreign]) each.disconnect();
});

describe('an I/O process that ends', () => {
  it('disconnects only its clients, and is replaced', async () => {
    await start(2);
    const clients: Client[] = [];
    for (let at = 0; at < 6; at++) clients.push(await open());
    for (const client of clients) await client.ask('PING\r\n', 7);
    process.kill(pids()[0]!, 'SIGKILL');
    await waitFor('lost connections', () => (node.server.clients.size === 3 ? true : null));
    expect(warnings()).toEqual([
      'an I/O process exited (SIGKILL), disconnecting 3 clients; starting a new one',
    ]);
    await waitFor('the end of these', () =>
      clients.filter(({ closed }) => closed).length === 3 ? true : null,
    );
    for (const client of clients.filter(({ closed }) => !closed)) {
      client.received = '';
      expect(await client.ask('PING\r\n', 7)).toBe('+PONG\r\n');
      client.close();
    }
    expect(await waitFor('another process', () => (pids().length === 2 ? true : null))).toBe(true);
  });

  it('no longer reads is ended when too much waits for it', async () => {
    const bound = netLimits as { ioOutputBytesMax: number };
    vi.spyOn(bound, 'ioOutputBytesMax', 'get').mockReturnValue(1_000_000);
    await start(1);
    // Most messages of each subscriber wait in the node.
    const clients = await Promise.all(Array.from({ length: 60 }, () => subscriber()));
    process.kill(pids()[0]!, 'SIGSTOP');
    const payload = Buffer.alloc(10_000);
    while (warnings().length === 0) {
      publish(payload);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(warnings()[0]).toMatch(/exited \(SIGKILL\), disconnecting 60 clients/);
    for (const client of clients) await client.rest();
  });

  it('because it hangs is replaced, and the others are not', async () => {
    await start(2);
    const clients = [await subscriber(), await subscriber()];
    const bound = vi.spyOn(netLimits as { ioSilenceMsMax: number }, 'ioSilenceMsMax', 'get');
    bound.mockReturnValue(5000);
    const [hanging, other] = pids() as [number, number];
    process.kill(hanging, 'SIGSTOP');
    await waitFor('a lost connection', () => clients.some(({ closed }) => closed) || null);
    bound.mockRestore();
    await waitFor('its end', () => !pids().includes(hanging) || null);
    expect(warnings()).toEqual([
      expect.stringMatching(/did not respond.* 1 clients; starting a new one/),
    ]);
    expect(pids()).toContain(other);
    for (const client of clients) client.close();
  });

  it('because it hangs at its start does not keep the node from serving clients', async () => {
    vi.spyOn(netLimits as { ioSilenceMsMax: number }, 'ioSilenceMsMax', 'get').mockReturnValue(0);
    const { warned, ping } = await startProgram("process.on('message', () => {})");
    expect(warned[0]).toMatch('it did not respond');
    expect(await ping()).toBe('PONG');
  });

  it('again and again is not replaced, and the node serves clients itself', async () => {
    const { warned, ping } = await startProgram('process.exit(7)');
    await waitFor('the last attempt', () =>
      warned.length === netLimits.ioProcessEndsMax ? true : null,
    );
    expect(warned.at(-1)).toMatch(/exit code 7.* not replaced.* 0 of 1 io-processes are left/);
    expect(await ping()).toBe('PONG');
  });
});

describe('an element for a client of an I/O process', () => {
  const job = '*2\r\n$1\r\nk\r\n$3\r\njob\r\n';
  let worker: Client;
  let producer: Client;
  /** The process that serves the worker. */
  let pid: number;

  beforeEach(async () => {
    await start(1);
    [pid] = pids() as [number];
    worker = await open();
    worker.send(encode('BLPOP', 'k', '0'));
    await watchFor(() => blockedAt(node).length === 1);
    // The node itself serves this client.
    vi.spyOn(IoProcesses.prototype, 'take').mockReturnValue(null);
    producer = await open();
  });

  const push = () => producer.ask(encode('RPUSH', 'k', 'job'), 4);
  const jobs = () => producer.ask(encode('LLEN', 'k'), 4);

  /** Pushes while the process of the worker hangs, and waits until the node has the reply ready. */
  async function pushUnsent(): Promise<void> {
    process.kill(pid, 'SIGSTOP');
    await push();
    const [client] = clientsOf(node);
    await watchFor(() => !client!.session.blocked && client!.buffers.waitingBytes === 0);
    // A node that did not wait for the process would log the delivery before these writes.
    for (let write = 0; write < 10; write++) await producer.ask(encode('SET', 'other', '1'), 5);
  }

  it('stays in the log until the process has sent it, as both may be killed', async () => {
    await pushUnsent();
    expect(node.group.state.handedOut.count).toBe(1);
    process.kill(pid, 'SIGCONT');
    expect(await worker.take(job.length)).toBe(job);
    await watchFor(() => node.group.state.handedOut.count === 0);
    expect(await jobs()).toBe(':0\r\n');
  });

  it('returns if the node closes the connection before', async () => {
    await pushUnsent();
    await producer.ask(encode('CLIENT', 'KILL', 'SKIPME', 'yes'), 4);
    await watchFor(() => node.group.state.handedOut.count === 0);
    expect(await jobs()).toBe(':1\r\n');
  });

  it('returns if the process is killed before', async () => {
    await pushUnsent();
    process.kill(pid, 'SIGKILL');
    expect(await worker.rest()).toBe('');
    await expect.poll(jobs).toBe(':1\r\n');
  });

  it('does not return if the client resets the connection when it has read it', async () => {
    worker.socket.once('data', () => worker.socket.resetAndDestroy());
    await push();
    await watchFor(() => clientsOf(node).length === 1 && node.group.state.handedOut.count === 0);
    // An element that returned would be in the log before these writes.
    for (let write = 0; write < 10; write++) await producer.ask(encode('SET', 'other', '1'), 5);
    expect(await jobs()).toBe(':0\r\n');
  });

  it('returns with `return-on-reset` if the client is killed before it has read it', async () => {
    await producer.ask(encode('CONFIG', 'SET', 'lost-pops', 'return-on-reset'), 5);
    worker.socket.pause();
    await push();
    await watchFor(() => node.group.state.handedOut.count === 0);
    worker.socket.resetAndDestroy();
    await expect.poll(jobs).toBe(':1\r\n');
  });
});

it('a program of another version on the disk is not used', async () => {
  const { warned, ping } = await startProgram(
    "process.send('0.0.1'); process.on('message', () => {})",
  );
  expect(warned).toEqual([expect.stringMatching(/but 0\.0\.1 is installed.*: restart/)]);
  await waitFor('its end', () => (pids().length === 0 ? true : null));
  expect(await ping()).toBe('PONG');
});
