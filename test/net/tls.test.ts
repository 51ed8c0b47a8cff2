/** TLS at a port: certificates of clients, plain text, renewed files, many clients at once. */
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type ConnectionOptions, connect, TLSSocket } from 'node:tls';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { IoProcesses } from '../../src/net/io/io-processes.js';
import { netLimits } from '../../src/net/limits.js';
import { ReadBuffer } from '../../src/net/read-into.js';
import { dial, Listener } from '../../src/net/sockets.js';
import { connectWithTls } from '../../src/net/tls/client-tls.js';
import { Credentials } from '../../src/net/tls/credentials.js';
import { RefusalLog } from '../../src/net/tls/refusal-log.js';
import { type ClientCertificates, ServerTls } from '../../src/net/tls/server-tls.js';
import {
  makeAuthority,
  type TestAuthority,
  type TestCertificate,
  writePem,
} from './certificates.js';

let authority: TestAuthority;
let other: TestAuthority;
let own: TestCertificate;
let ada: TestCertificate;
let folder: string;
let values: Record<string, string>;
let mode: ClientCertificates;
let acceptsPlainText: boolean;
let lines: string[];
let credentials: Credentials;
let listener: Listener;
/** Number of I/O processes; test/README.md explains the switch. */
const ioProcessCount = Number(process.env.IO_PROCESSES ?? 0);
let ioProcesses: IoProcesses | null = null;
const opened: Socket[] = [];

const settings = { get: (name: string) => values[name] ?? '' };
const write = (fields: unknown, text?: string) =>
  void lines.push(`${JSON.stringify(fields)} ${text}`);
const logger = { info: write, warn: write } as unknown as ConstructorParameters<
  typeof Credentials
>[0]['logger'];

beforeAll(async () => {
  [authority, other] = await Promise.all([makeAuthority(), makeAuthority('Other CA')]);
  [own, ada] = await Promise.all([authority.issue(), authority.issue({ cn: 'ada' })]);
  folder = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
  if (ioProcessCount === 0) return;
  ioProcesses = new IoProcesses({ count: ioProcessCount, logger });
  await ioProcesses.start();
});
afterAll(() => {
  ioProcesses?.stop();
  rmSync(folder, { recursive: true, force: true });
});

beforeEach(async () => {
  const files = writePem(folder, { ca: authority.cert, cert: own.cert, key: own.key });
  values = {
    'tls-cert-file': files.cert,
    'tls-key-file': files.key,
    'tls-ca-cert-file': files.ca,
    'tls-protocols': 'TLSv1.2 TLSv1.3',
  };
  mode = 'yes';
  acceptsPlainText = false;
  lines = [];
  credentials = new Credentials({ settings, logger });
  await listen(ioProcesses);
});

async function listen(ioProcesses: IoProcesses | null): Promise<void> {
  listener = new Listener({
    buffer: new ReadBuffer(64 * 1024),
    allowHalfOpen: true,
    keepAlive: false,
    ioProcesses,
    refusal: () => null,
    onError: (error) => {
      throw error;
    },
    onSocket: (socket) => {
      socket.on('error', () => {});
      socket.on('end', () => socket.end());
      return (bytes) => void socket.write(`echo ${bytes}`);
    },
    tls: new ServerTls({
      credentials,
      clientCertificates: () => mode,
      acceptsPlainText: () => acceptsPlainText,
      refusalText: (reason) => `-ERR ${reason}\r\n`,
      refusals: new RefusalLog(logger, 'client port'),
    }),
  });
  await listener.start('127.0.0.1', 0);
}

afterEach(async () => {
  for (const socket of opened.splice(0)) socket.destroy();
  await listener.closeNow();
});

/** Sends a text as soon as the socket allows it, and resolves to the first answer or the error. */
function say(options: ConnectionOptions | null): Promise<string> {
  const { promise, resolve } = withResolvers<string>();
  const reading = {
    buffer: new ReadBuffer(1024),
    receive: (bytes: Buffer) => resolve(bytes.toString().trim()),
  };
  const open = options === null ? undefined : connectWithTls({ ca: authority.cert, ...options });
  const socket = dial({ host: '127.0.0.1', port: listener.port }, { reading, open });
  opened.push(socket);
  socket.on('connect', () => socket.write('hello'));
  socket.on('error', (error: NodeJS.ErrnoException) => resolve(String(error.code)));
  return promise;
}

function withResolvers<T>() {
  let resolve: (value: T) => void = () => {};
  const promise = new Promise<T>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

async function openConnection(pair = ada): Promise<TLSSocket> {
  const socket = connect({ port: listener.port, host: '127.0.0.1', ca: authority.cert, ...pair });
  opened.push(socket);
  socket.on('error', () => {});
  await once(socket, 'secureConnect');
  return socket;
}

describe('clients', () => {
  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'with a certificate are served over %s',
    async (version) => {
      expect(await say({ ...ada, minVersion: version, maxVersion: version })).toBe('echo hello');
      expect(lines).toEqual([]);
    },
  );

  it.each([
    ['no certificate', async () => ({}), 'this port requires a client certificate'],
    ['an expired one', () => authority.issue({ days: -1 }), 'the client certificate has expired'],
    ['one of another CA', () => other.issue(), 'was not issued by a CA that this node trusts'],
  ])('with %s are told so, and so is the log', async (_, certificate, reason) => {
    expect(await say(await certificate())).toMatch(reason);
    await expect.poll(() => lines).toHaveLength(1);
    expect(lines[0]).toMatch(reason);
    expect(lines[0]).toMatch('"address":"127.0.0.1"');
  });

  it("don't make the node read their certificate's issuers, which would leak memory", async () => {
    const read = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate');
    onTestFinished(() => read.mockRestore());
    expect(await say(ada)).toBe('echo hello');
    expect(await say(await other.issue())).toMatch('not issued by a CA');
    writePem(folder, { ca: authority.cert + other.cert });
    await credentials.check();
    expect(read).not.toHaveBeenCalled();
  });

  it('need no certificate if it is optional, but a wrong one is refused', async () => {
    mode = 'optional';
    expect(await say({})).toBe('echo hello');
    expect(await say(await other.issue())).toMatch('not issued by a CA');
  });

  it('are refused again if they resume the session of a refused connection', async () => {
    const options = { port: listener.port, host: '127.0.0.1', ca: authority.cert };
    const refused = connect(options);
    opened.push(refused);
    refused.on('error', () => {});
    refused.resume();
    const [session] = (await once(refused, 'session')) as [Buffer];
    expect(await say({ session })).toBe('-ERR this port requires a client certificate');
  });

  it('that send plain text are refused, or served if the port accepts both', async () => {
    expect(await say(null)).toMatch('this port accepts only TLS connections');
    // Only the peer port accepts both, and it has no I/O processes.
    if (ioProcesses !== null) return;
    acceptsPlainText = true;
    expect(await say(null)).toBe('echo hello');
    expect(await say(ada)).toBe('echo hello');
  });

  it('send nothing to a server that they do not trust', async () => {
    mode = 'no';
    expect(await say({ ca: other.cert })).toMatch(/SELF_SIGNED|UNABLE_TO/);
    await expect.poll(() => lines[0]).toMatch("may not trust this node's certificate");
  });

  it('that connect again and again do not fill the log', async () => {
    for (let at = 0; at < 5; at++) await say({});
    expect(lines).toHaveLength(1);
  });

  it('are served although others connect and stay silent', async () => {
    const silent = Array.from({ length: 50 }, () =>
      dial({ host: '127.0.0.1', port: listener.port }),
    );
    opened.push(...silent);
    await Promise.all(silent.map((socket) => once(socket, 'connect')));
    expect(await say(ada)).toBe('echo hello');
  });

  it('begin few handshakes per event loop iteration', { tags: 'release' }, async () => {
    // The handshakes are counted in this process.
    await listener.closeNow();
    await listen(null);
    let most = 0;
    let begun = 0;
    let isRunning = true;
    const count = () => {
      most = Math.max(most, begun);
      begun = 0;
      if (isRunning) setImmediate(count);
    };
    const { tls } = (listener as unknown as { options: { tls: ServerTls } }).options;
    const server = (tls as unknown as { current(): Socket }).current();
    server.on('connection', () => begun++);
    setImmediate(count);
    const answers = await Promise.all(Array.from({ length: 40 }, () => say(ada)));
    isRunning = false;
    expect(new Set(answers)).toEqual(new Set(['echo hello']));
    expect(most).toBeGreaterThan(0);
    expect(most).toBeLessThanOrEqual(netLimits.tlsHandshakesPerIteration);
  });

  it('begins no handshake with a client that has left', async () => {
    await listener.closeNow();
    await listen(null);
    const { tls } = (listener as unknown as { options: { tls: ServerTls } }).options;
    let begun = 0;
    (tls as unknown as { current(): Socket }).current().on('connection', () => begun++);
    const leaving = Array.from({ length: 20 }, () =>
      dial({ host: '127.0.0.1', port: listener.port }),
    );
    await Promise.all(leaving.map((socket) => once(socket.end('\x16\x03\x01').resume(), 'close')));
    expect([await say(ada), begun]).toEqual(['echo hello', 1]);
  });
});

describe('renewal', () => {
  async function shownName(): Promise<string> {
    const socket = await openConnection();
    return socket.getPeerCertificate().subject.CN as string;
  }

  it('uses new files for new connections and keeps the open ones', async () => {
    const before = await openConnection();
    const next = await authority.issue({ cn: 'next' });
    writePem(folder, { cert: next.cert, key: next.key });
    await credentials.check();
    expect(await shownName()).toBe('next');
    before.write('still here');
    expect(String((await once(before, 'data'))[0])).toBe('echo still here');
  });

  it('keeps the old pair while certificate and key do not fit, and logs it once', async () => {
    writePem(folder, { key: ada.key });
    await credentials.check();
    expect(lines).toEqual([]);
    await credentials.check();
    await credentials.check();
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(/key\.pem is not the key of the first certificate in .*cert\.pem/);
    expect(await shownName()).toBe('test');
    writePem(folder, { cert: ada.cert });
    await credentials.check();
    expect(await shownName()).toBe('ada');
  });

  it('follows symbolic links that are replaced, as those of Kubernetes', async () => {
    const versions = await Promise.all([
      authority.issue({ cn: 'v1' }),
      authority.issue({ cn: 'v2' }),
    ]);
    for (const [at, { cert, key }] of versions.entries()) {
      writePem(path.join(folder, `v${at + 1}`), { cert, key });
    }
    const current = path.join(folder, '..data');
    symlinkSync('v1', current);
    values['tls-cert-file'] = path.join(current, 'cert.pem');
    values['tls-key-file'] = path.join(current, 'key.pem');
    expect(credentials.checkNow()).toBeNull();
    expect(await shownName()).toBe('v1');
    symlinkSync('v2', `${current}.new`);
    renameSync(`${current}.new`, current);
    await credentials.check();
    expect(await shownName()).toBe('v2');
  });

  it('closes connections whose certificate a changed CA no longer accepts', async () => {
    const socket = await openConnection();
    const resumed = new Promise<Buffer>((resolve) => socket.once('session', resolve));
    // Closing a connection with unread input would reset it, so each text must have its own reply.
    const echo = async (text: string) => {
      socket.write(text);
      return String(await once(socket, 'data'));
    };
    expect(await echo('hello')).toBe('echo hello');
    const session = await resumed;
    const next = await other.issue();
    writePem(folder, { ca: authority.cert + other.cert, cert: next.cert, key: next.key });
    await credentials.check();
    expect(await echo('again')).toBe('echo again');
    expect(socket.destroyed).toBe(false);
    writePem(folder, { ca: other.cert });
    const closed = once(socket, 'close');
    await credentials.check();
    await closed;
    expect(lines.at(-1)).toMatch('"connections":1');
    expect(await say({ ...ada, ca: other.cert, session })).toMatch('not issued by a CA');
  });

  async function trust(...authorities: TestAuthority[]): Promise<void> {
    writePem(folder, { ca: authorities.map(({ cert }) => cert).join('') });
    await credentials.check();
  }

  async function echo(socket: Socket): Promise<string> {
    socket.write('hello');
    return String(await once(socket, 'data'));
  }

  it('keeps connections in both directions if each side sent its intermediate CA', async () => {
    const intermediate = await makeAuthority('Intermediate', { issuer: authority });
    const { cert, key } = await intermediate.issue();
    writePem(folder, { cert: cert + intermediate.cert, key });
    await credentials.check();
    const open = connectWithTls(credentials.outgoing, credentials);
    const socket = dial({ host: '127.0.0.1', port: listener.port }, { open });
    opened.push(socket);
    expect(await echo(socket)).toBe('echo hello');
    for (const authorities of [[authority, other], [authority]]) {
      await trust(...authorities);
      expect(await echo(socket)).toBe('echo hello');
    }
    await Promise.all([once(socket, 'close'), trust(other)]);
  });

  it('keeps a resumed connection from an intermediate CA when a CA is added', async () => {
    const intermediate = await makeAuthority('Intermediate', { issuer: authority });
    const issued = await intermediate.issue();
    const pair = { ...issued, cert: issued.cert + intermediate.cert };
    const first = await openConnection(pair);
    const [session] = (await once(first.resume(), 'session')) as [Buffer];
    const resuming = { ...pair, session };
    const socket = await openConnection(resuming);
    expect([socket.isSessionReused(), await echo(socket)]).toEqual([true, 'echo hello']);
    await trust(other, authority);
    expect(await echo(socket)).toBe('echo hello');
    expect(lines.join()).not.toMatch('closed connections');
    await Promise.all([once(socket, 'close'), trust(other)]);
  });

  it("doesn't mistake a trusted certificate in an extension for the connection's own", async () => {
    await trust(authority, other);
    const socket = await openConnection(await other.issue({ note: `\n${ada.cert}` }));
    expect(await echo(socket)).toBe('echo hello');
    await Promise.all([once(socket, 'close'), trust(authority)]);
  });

  it('closes a connection that relied on an intermediate CA that was removed', async () => {
    const intermediate = await makeAuthority('Intermediate', { issuer: authority });
    await trust(authority, intermediate);
    const socket = await openConnection(await intermediate.issue());
    expect(await echo(socket)).toBe('echo hello');
    await Promise.all([once(socket, 'close'), trust(authority)]);
  });
});

describe('files', () => {
  const refusal = () => {
    try {
      new Credentials({ settings, logger });
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  };

  it('that cannot be used are named with the reason', () => {
    values['tls-cert-file'] = path.join(folder, 'absent.pem');
    expect(refusal()).toMatch(/^tls-cert-file .*absent\.pem cannot be read: ENOENT$/);
    values['tls-cert-file'] = path.join(folder, 'key.pem');
    expect(refusal()).toMatch(/^tls-cert-file .* contains no certificate in PEM format$/);
    values['tls-cert-file'] = path.join(folder, 'cert.pem');
    values['tls-key-file'] = path.join(folder, 'cert.pem');
    expect(refusal()).toMatch(/^tls-key-file .* contains no private key in PEM format$/);
    values['tls-key-file'] = path.join(folder, 'key.pem');
    values['tls-ciphers'] = 'NONE-OF-THESE';
    expect(refusal()).toMatch('tls-ciphers');
  });

  it('of authorities can be in a folder, next to others', async () => {
    const authorities = path.join(folder, 'authorities');
    writePem(authorities, { one: authority.cert, two: other.cert, server: own.cert, key: own.key });
    writeFileSync(path.join(authorities, 'README'), 'certificates');
    values['tls-ca-cert-dir'] = authorities;
    values['tls-ca-cert-file'] = '';
    expect(credentials.checkNow()).toBeNull();
    expect(credentials.trusted.map(({ subject }) => subject)).toEqual([
      'CN=Test CA',
      'CN=Other CA',
    ]);
    expect(await say(await other.issue())).toBe('echo hello');
  });

  it('are reported with their expiry, and logged once when they are due', async () => {
    const soon = await authority.issue({ cn: 'soon', days: 0.1 });
    writePem(folder, { cert: soon.cert, key: soon.key });
    expect(credentials.checkNow()).toBeNull();
    lines = [];
    const facts = credentials.facts(Date.now());
    expect(facts.map(({ use, name, isDue }) => [use, name, isDue])).toEqual([
      ['server', 'soon', true],
      ['client', 'soon', true],
      ['authority', 'Test CA', false],
    ]);
    expect(facts[0]!.expiresAtMs).toBeLessThan(Date.now() + 86_400_000);
    await credentials.check();
    await credentials.check();
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch('"name":"soon"');
  });

  it('are reported with the issuer that expires first, whose renewal counts', async () => {
    const old = await makeAuthority('Root', { days: 1 });
    const root = await makeAuthority('Root', { days: 300, keys: old.keys });
    const issuerWith = async (days: number) => {
      const between = await makeAuthority('Between', { days, issuer: root });
      const { cert, key } = await between.issue();
      writePem(folder, { ca: old.cert + root.cert, cert: cert + between.cert, key });
      expect(credentials.checkNow()).toBeNull();
      return credentials.facts(Date.now()).at(-1);
    };
    expect(await issuerWith(30)).toMatchObject({ use: 'authority', name: 'Between' });
    expect(await issuerWith(900)).toMatchObject({ use: 'authority', name: 'Root', isDue: false });
  });

  it('name the hosts for which the certificate is valid', () => {
    expect(credentials.covers('localhost')).toBe(true);
    expect(credentials.covers('127.0.0.1')).toBe(true);
    expect(credentials.covers('10.0.0.1')).toBe(false);
    expect(credentials.covers('cache.example')).toBe(false);
  });
});
