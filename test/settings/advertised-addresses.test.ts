/** What others are told of where a node is that listens at all addresses. */
import { describe, expect, it } from 'vitest';
import { formatHostPort } from '../../src/net/host-port.js';
import { type NodeConfig, nodeConfig } from '../../src/settings/node-config.js';

const basics = { id: 'n1', 'data-dir': 'data' };

function configOf(options: Record<string, string>, machine: readonly string[]): NodeConfig {
  const given = Object.entries({ ...basics, ...options }).map(([name, value]) => ({
    name,
    value,
    from: `--${name}`,
  }));
  return nodeConfig(given, machine);
}

/** [client, peer] and the levels of what the operator hears. */
function told(options: Record<string, string>, ...machine: readonly string[]) {
  const { clientAdvertise, peerAdvertise, notes } = configOf(options, machine);
  return [
    formatHostPort(clientAdvertise),
    formatHostPort(peerAdvertise),
    notes.map(({ level }) => level).join(' '),
  ];
}

const everywhere = { 'client-listen': '0.0.0.0:7001' };

describe('a node that listens at all addresses', () => {
  it("is where its machine's address is", () => {
    expect(told(everywhere, '10.0.0.1')).toEqual(['10.0.0.1:7001', '10.0.0.1:17001', 'info info']);
    const { notes, httpAdvertise } = configOf(everywhere, ['10.0.0.1']);
    expect(httpAdvertise).toEqual({ host: '10.0.0.1', port: 8001 });
    expect(notes[0]?.text).toBe(
      'clients are given the address 10.0.0.1:7001, because they cannot connect to 0.0.0.0:7001',
    );
  });

  it('warns where the machine has several, and where it has none', () => {
    expect(told(everywhere, '10.0.0.1', '172.17.0.1')).toEqual([
      '10.0.0.1:7001',
      '10.0.0.1:17001',
      'warn warn',
    ]);
    const [note] = configOf(everywhere, ['10.0.0.1', '172.17.0.1']).notes;
    expect(note?.text).toContain(
      'several addresses (10.0.0.1, 172.17.0.1). To choose the address, use --client-advertise',
    );
    expect(told(everywhere)).toEqual(['127.0.0.1:7001', '127.0.0.1:17001', 'warn warn']);
  });

  it.each(['[::]:7001', '[0:0::0]:7001', '0:7001', '[::ffff:0.0.0.0]:7001'])(
    '%s is at the IPv4 address, where there is one',
    (listen) => {
      const options = { 'client-listen': listen };
      expect(told(options, 'fd00::1', '10.0.0.1')[0]).toBe('10.0.0.1:7001');
    },
  );

  it('is never said to be where it does not listen', () => {
    expect(told({ 'client-listen': '[::]:7001' }, 'fd00::1')[0]).toBe('[fd00::1]:7001');
    expect(told(everywhere, 'fd00::1')[0]).toBe('127.0.0.1:7001');
  });

  it('is where the operator says that it is', () => {
    const cluster = { ...everywhere, 'initial-cluster': 'n1=192.0.2.1:27001' };
    expect(told(cluster, '10.0.0.1')).toEqual(['192.0.2.1:7001', '192.0.2.1:27001', 'info']);
    const names = { ...everywhere, 'initial-cluster': 'n1=n1.cache:17001' };
    expect(told(names, '10.0.0.1')).toEqual(['10.0.0.1:7001', 'n1.cache:17001', 'info']);
    const peer = { ...everywhere, 'peer-listen': '10.0.0.2:17001' };
    expect(told(peer, '10.0.0.1', '10.0.0.2')).toEqual(['10.0.0.2:7001', '10.0.0.2:17001', 'warn']);
    const local = { ...everywhere, 'peer-listen': '127.0.0.1:17001' };
    expect(told(local, '10.0.0.1')).toEqual(['10.0.0.1:7001', '127.0.0.1:17001', 'info']);
  });

  it('is not at all addresses because the operator says so', () => {
    const said = { 'client-advertise': '0.0.0.0:7001', 'peer-advertise': '[::]:17001' };
    expect(told(said, '10.0.0.1')).toEqual(['10.0.0.1:7001', '10.0.0.1:17001', 'info info']);
    const cluster = { ...everywhere, 'initial-cluster': 'n1=0.0.0.0:17001' };
    expect(told(cluster, '10.0.0.1')[1]).toBe('10.0.0.1:17001');
  });
});

it('a node that listens at one address is told of by that', () => {
  expect(told({ 'client-listen': '10.0.0.1:7001' }, '10.0.0.1', '10.0.0.2')).toEqual([
    '10.0.0.1:7001',
    '10.0.0.1:17001',
    '',
  ]);
});
