/** TLS between nodes: who is accepted, what the log says, and the change from plain text to TLS. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  credentialFiles,
  updateCertificates,
} from '../../src/admin/certificates/certificate-files.js';
import { append, entryOf, heartbeat, until } from './peer-fixtures.js';
import { secure } from './secure.js';
import { type TcpNode, TcpWorld } from './tcp-world.js';

let dir: string;
let world: TcpWorld;
/** The reasons in the log of each node. */
let reasons: Map<string, string[]>;
beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-peer-tls-'));
  await createCertificates('own', new Date());
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));
beforeEach(() => {
  world = new TcpWorld();
  reasons = new Map();
});
afterEach(() => world.close());

/** Creates a CA in a directory of its own, with certificates for some nodes. */
async function createCertificates(authority: string, now: Date): Promise<void> {
  const subjects = ['a', 'b', 'c', 'all'].map((name) => {
    return { kind: 'node', name, hosts: ['127.0.0.1'] } as const;
  });
  const order = { subjects, days: 30, renewsAll: false, authority: 'keep' } as const;
  await updateCertificates(path.join(dir, authority), order, now);
}

interface Wishes {
  /** The name of the certificate, which is the id of the node by default. */
  readonly certificate?: string;
  readonly from?: string;
  /** The certificates of trusted authorities. */
  readonly trusts?: string;
  readonly allowsPlainText?: boolean;
  readonly peerNames?: string;
}

function loggerOf(nodeId: string) {
  const said: string[] = [];
  reasons.set(nodeId, said);
  const write = ({ reason = '', address = '' }: Record<string, unknown>) => {
    if (reason !== '') said.push(`${reason} (${address})`);
  };
  return { info: write, warn: write };
}

/** Returns the options of a transport, and its certificates. */
function secureOptions(nodeId: string, { from = 'own', ...wishes }: Wishes = {}) {
  const { certificate = nodeId, trusts = path.join(dir, 'own', 'ca.crt'), ...options } = wishes;
  const files = credentialFiles(path.join(dir, from), certificate);
  const settings = {
    'tls-cert-file': files.certificate,
    'tls-key-file': files.privateKey,
    'tls-ca-cert-file': trusts,
  };
  const logger = loggerOf(nodeId);
  return { logger, ...secure(settings, options, logger) };
}

/** Starts a node with TLS. */
function start(nodeId: string, wishes: Wishes = {}): Promise<TcpNode> {
  return world.start(nodeId, secureOptions(nodeId, wishes));
}

function startPlain(nodeId: string): Promise<TcpNode> {
  return world.start(nodeId, { logger: loggerOf(nodeId) });
}

/** Makes each of two nodes dial the other one. */
function introduce(one: TcpNode, other: TcpNode): void {
  const [a, b] = [one.handler.hello_.nodeId, other.handler.hello_.nodeId];
  one.transport.setPeers([{ id: b, peerAddress: other.address }]);
  other.transport.setPeers([{ id: a, peerAddress: one.address }]);
}

const areUp = (a: TcpNode, b: TcpNode) => () =>
  a.handler.isUp(b.handler.hello_.nodeId) && b.handler.isUp(a.handler.hello_.nodeId);
const hasLogged = (nodeId: string, text: string) => () =>
  reasons.get(nodeId)!.some((reason) => reason.includes(text));

describe('two nodes with TLS', () => {
  it('exchange messages and large entries', { tags: 'release' }, async () => {
    const [a, b] = [await start('a'), await start('b')];
    introduce(a, b);
    await until('both are up', areUp(a, b));
    a.transport.send('b', [append('a', 'b', [entryOf(1, Buffer.alloc(20 << 20, 7))])]);
    a.transport.send('b', [heartbeat('a', 'b', 1)]);
    b.transport.sendApplication('a', 0, Buffer.from('payload'));
    await until('all arrived', () => b.handler.messages.length === 2);
    await until('both ways', () => a.handler.applications.length === 1);
    const entry = b.handler.messages.find((message) => message.kind === 'append-request')!;
    expect(entry.entries[0]!.data.length).toBe(20 << 20);
    expect((await a.transport.introduce(b.address)).nodeId).toBe('b');
    expect([a.transport.plainTextPeers, b.transport.plainTextPeers]).toEqual([0, 0]);
  });

  it('disconnect when the CA of the other one is dropped', async () => {
    await createCertificates('other', new Date());
    const [own, other] = ['own', 'other'].map((name) =>
      readFileSync(path.join(dir, name, 'ca.crt'), 'utf8'),
    );
    const both = path.join(dir, 'both.crt');
    writeFileSync(both, `${own}${other}`);
    const options = secureOptions('a', { trusts: both });
    const a = await world.start('a', options);
    const b = await start('b', { from: 'other', trusts: both });
    introduce(a, b);
    await until('both are up', areUp(a, b));
    writeFileSync(both, own!);
    await options.credentials.check();
    await until('the connections end', () => !a.handler.isUp('b'));
    await until('the reason is logged', hasLogged('a', 'not issued by a'));
    expect(a.handler.isUp('b')).toBe(false);
  });
});

describe('a peer is refused, and both logs say why,', () => {
  const past = new Date(Date.now() - 60 * 86_400_000);
  it.each<[string, Wishes, string]>([
    ['with the certificate of another node', { certificate: 'c' }, 'node b'],
    ['with the certificate of a client', { certificate: 'client' }, 'for clients'],
    ['with an expired certificate', { from: 'expired' }, 'expired'],
    ['with a certificate of another CA', { from: 'foreign' }, 'issued by a'],
  ])('%s', async (_, wishes, text) => {
    const { from = 'own' } = wishes;
    if (from !== 'own') await createCertificates(from, from === 'expired' ? past : new Date());
    const trusts = path.join(dir, 'trusted.crt');
    const authorities = from === 'expired' ? ['own', 'expired'] : ['own'];
    const texts = authorities.map((name) => readFileSync(path.join(dir, name, 'ca.crt'), 'utf8'));
    writeFileSync(trusts, texts.join(''));
    const a = await start('a', { trusts });
    const b = await start('b', { trusts, ...wishes });
    // Only one of them dials, so that each side shows what it says.
    b.transport.setPeers([{ id: 'a', peerAddress: a.address }]);
    await until('the acceptor says why', () => reasons.get('a')!.length > 0);
    await until('the dialer says why', () => reasons.get('b')!.length > 0);
    a.transport.setPeers([{ id: 'b', peerAddress: b.address }]);
    await until('the other way too', hasLogged('a', text));
    expect(reasons.get('a')!.every((reason) => reason.includes('(127.0.0.1'))).toBe(true);
    expect([...a.handler.events, ...b.handler.events]).toEqual([]);
  });

  it('without TLS', async () => {
    const [a, b] = [await start('a'), await startPlain('b')];
    introduce(a, b);
    await until('the node with TLS says why', hasLogged('a', 'only TLS'));
    await until(
      'the other one too',
      hasLogged('b', 'refused by the peer: this port accepts only TLS'),
    );
    await until('and about its own port', hasLogged('b', 'TLS was sent to a port for plain text'));
    expect([...a.handler.events, ...b.handler.events]).toEqual([]);
  });
});

describe('a shared certificate', () => {
  it('is accepted by its name in tls-peer-names, and no other one', async () => {
    const shared = { certificate: 'all', peerNames: 'tgcache://node/all' };
    const [a, b] = [await start('a', shared), await start('b', shared)];
    introduce(a, b);
    await until('both are up', areUp(a, b));
    const c = await start('c', { peerNames: 'tgcache://node/all' });
    c.transport.setPeers([{ id: 'a', peerAddress: a.address }]);
    await until('it is refused', hasLogged('a', 'a certificate for tgcache://node/c'));
    expect(a.handler.isUp('c')).toBe(false);
  });
});

describe('while a cluster changes to TLS', () => {
  it('a node prefers TLS, and uses plain text with peers that cannot', async () => {
    const optional = { allowsPlainText: true };
    const [a, b] = [await start('a', optional), await start('b', optional)];
    const c = await startPlain('c');
    const places = [a, b, c].map((node) => ({
      id: node.handler.hello_.nodeId,
      peerAddress: node.address,
    }));
    for (const { transport } of [a, b, c]) transport.setPeers(places);
    for (const [one, other] of [
      [a, b],
      [b, c],
      [a, c],
    ] as const) {
      await until('they are up', areUp(one, other));
    }
    expect((await a.transport.introduce(c.address)).nodeId).toBe('c');
    await until('links in both directions', () => c.transport.plainTextPeers === 2);
    expect([a, b].map(({ transport }) => transport.plainTextPeers)).toEqual([1, 1]);
    // The plain node returns with TLS at the same address.
    await c.transport.stop();
    await until('it is down', () => !a.handler.isUp('c') && !b.handler.isUp('c'));
    const listenPort = Number(c.address.split(':')[1]);
    const again = await world.start('c', { ...secureOptions('c'), listenPort });
    again.transport.setPeers(places);
    await until('it is back', () => areUp(a, again)() && areUp(b, again)());
    await until('with TLS', () => [a, b].every(({ transport }) => transport.plainTextPeers === 0));
  });

  describe('behind a proxy that closes connections at first', () => {
    /** Listens in front of a node, and closes each connection whose first bytes are refused. */
    async function proxyOf(node: TcpNode, refuses: (first: Buffer) => boolean): Promise<string> {
      return world.listen(({ socket: caller }) => {
        caller.removeAllListeners('data').once('data', (first) => {
          if (refuses(first)) {
            caller.resetAndDestroy();
            return;
          }
          const target = net.connect({ host: '127.0.0.1', port: node.transport.port });
          target.write(first);
          caller.pipe(target).pipe(caller);
          target.on('error', () => {}).on('close', () => caller.destroy());
          caller.on('close', () => target.destroy());
        });
      });
    }
    const isTls = (first: Buffer) => first[0] === 0x16;

    it.each([
      ['a node returns to TLS once the peer has started', 2, 0],
      ['a node stays with plain text if only that passes', Number.POSITIVE_INFINITY, 1],
    ])('%s', async (_, refusals, plainTextPeers) => {
      const [a, b] = [
        await start('a', { allowsPlainText: true }),
        await start('b', { allowsPlainText: true }),
      ];
      let refused = 0;
      const peerAddress = await proxyOf(b, (first) => isTls(first) && refused++ < refusals);
      a.transport.setPeers([{ id: 'b', peerAddress }]);
      await until('TLS is tried again', hasLogged('a', 'the peer uses TLS'));
      await until('they are up', areUp(a, b));
      expect([a, b].map((node) => node.transport.plainTextPeers)).toEqual([
        plainTextPeers,
        plainTextPeers,
      ]);
    });
  });
});
