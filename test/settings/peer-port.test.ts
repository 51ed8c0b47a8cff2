import { expect, it } from 'vitest';
import { nodeConfig } from '../../src/settings/node-config.js';
import { guardPeerPort } from '../../src/settings/peer-port.js';
import { asFlags, type Given } from '../harness/scenario/test-node.js';

const secret = 'a secret that is long enough';
const three = { 'initial-cluster': 'n1=10.0.0.1:17001,n2=10.0.0.2:17001,n3=10.0.0.3:17001' };
const files = { 'tls-cert-file': 'a', 'tls-key-file': 'b', 'tls-ca-cert-file': 'c' };

function guarded(given: Given) {
  const basics = { id: 'n1', 'data-dir': 'd', 'client-listen': '10.0.0.1:7001' };
  return guardPeerPort(nodeConfig(asFlags({ ...basics, ...given })));
}

it.each<[string, Given]>([
  ['only a password', { ...three, requirepass: 'a-long-password' }],
  ['a cluster to join', { join: '10.0.0.2:17001' }],
  ['all interfaces', { ...three, 'peer-listen': '[::]:17001' }],
  ['optional TLS', { ...three, ...files, 'tls-replication': 'optional' }],
  ['no secret to add', { ...three, 'second-cluster-secret': 'none' }],
])('refuses an open peer port with %s', (_, given) => {
  expect(() => guarded(given)).toThrow(/would let anyone join.*second-cluster-secret/);
});

it.each<[string, Given, number]>([
  ['a secret', { 'cluster-secret': secret }, 0],
  ['required TLS', { ...files, 'tls-replication': 'yes' }, 0],
  ['round 1 of a first secret', { 'second-cluster-secret': secret }, 1],
  ['round 2 of a first secret', { 'cluster-secret': secret, 'second-cluster-secret': 'none' }, 1],
])('opens the peer port with %s', (_, given, warnings) => {
  const { peerListen, notes } = guarded({ ...three, ...given });
  expect([peerListen.host, notes.length]).toEqual(['10.0.0.1', warnings]);
});

it('needs no secret on loopback', () => {
  expect(guarded({ ...three, 'peer-listen': '127.0.0.2:17001' }).peerListen.host).toBe('127.0.0.2');
});

it.each<Given>([{ 'initial-cluster': 'n1=10.0.0.1:17001' }, {}])(
  'keeps the peer port of a lone node on loopback, and its other addresses as they are: %o',
  (given) => {
    expect(guarded(given)).toMatchObject({
      peerListen: { host: '127.0.0.1', port: 17001 },
      peerAdvertise: { host: '10.0.0.1' },
      clientListen: { host: '10.0.0.1' },
    });
  },
);
