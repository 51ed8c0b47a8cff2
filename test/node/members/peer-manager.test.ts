import { describe, expect, it } from 'vitest';
import { PeerManager } from '../../../src/node/members/peer-manager.js';
import type { PeerAddresses, PeerHello } from '../../../src/ports.js';
import type { RaftCore } from '../../../src/raft/raft.js';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { Bench, configurationOf, memberOf, restoredLog, three } from '../../raft/support.js';
import { helloOf } from '../../transport/peer-fixtures.js';
import { FakeClock } from '../fake-clock.js';

const alive = new Set<string>();

function peerManager(
  options: Record<string, string>,
  core: RaftCore | null = null,
  clusterId: string | null = 'cluster-1',
) {
  const given = Object.entries({ id: 'n1', 'data-dir': 'd', ...options });
  const seen: string[][] = [];
  const peerLists: (readonly PeerAddresses[])[] = [];
  const warnings: string[] = [];
  const made = new PeerManager({
    memory: () => ({ limitBytes: 2 ** 30, isSet: false, ioProcesses: 0 }),
    config: nodeConfig(given.map(([name, value]) => ({ name, value, from: 'test' }))),
    identity: () => ({
      nodeId: 'n1',
      clusterId,
      incarnation: 'n1-1',
      term: 0,
      votedFor: null,
    }),
    core: () => core,
    isAlive: (id) => alive.has(id),
    level: { own: 2, logged: 1 },
    oldestPeer: { release: '0.2.0', level: 2 },
    introduce: () => new Promise(() => {}),
    clock: new FakeClock(),
    logger: { info: () => {}, warn: (text: unknown) => warnings.push(String(text)) },
    onPeers: (peers) => {
      seen.push(peers.map(({ id }) => id));
      peerLists.push(peers);
    },
  });
  return { made, seen, peerLists, warnings };
}

function coreOf(configuration: Parameters<typeof configurationOf>[0], commit = 1): RaftCore {
  return new Bench('n1', restoredLog({ configuration: configurationOf(configuration), commit }))
    .core;
}

describe('PeerManager', () => {
  it('keeps an empty plaintext node from setup out of a cluster that requires TLS', () => {
    const plain = { ...helloOf('n2'), clusterId: 'cluster-1', level: 2 };
    const tlsOnly = { ...plain, clientTlsAddress: plain.clientAddress };
    const fromSetup = { 'from-setup': 'yes' };
    const { made: empty } = peerManager(fromSetup, null, null);
    expect(empty.refusal(tlsOnly)).toContain('n1 would serve clients in plain text');
    expect(empty.refusal(plain)).toBeNull();
    // A member may just be the last one to switch to TLS.
    expect(peerManager(fromSetup).made.refusal(tlsOnly)).toBeNull();
    expect(peerManager({}, null, null).made.refusal(tlsOnly)).toBeNull();
  });

  it('follows --initial-cluster only until the log names members', () => {
    const initial = { 'initial-cluster': 'n1=h:1,n2=h:2,n3=h:3' };
    const fresh = peerManager(initial);
    fresh.made.start(false);
    expect(fresh.seen.at(-1)).toEqual(['n1', 'n2', 'n3']);
    const core = coreOf(['n1', 'n4']);
    const later = peerManager(initial, core);
    later.made.started(core);
    expect(later.seen.at(-1)).toEqual(['n1', 'n4']);
  });

  it('says where its configuration is committed, and does not go back to an older one', () => {
    const { made } = peerManager({}, coreOf(['n1', 'n2']));
    made.started(coreOf(['n1', 'n2'], 0));
    expect(made.hello()).toMatchObject({ configurationIndex: 0, joining: false });
    expect(made.committed(three, 7)).toBe(true);
    expect(made.committed(configurationOf(['n1']), 3)).toBe(false);
    expect(made.hello()).toMatchObject({ configurationIndex: 7, configuration: three });
  });

  it('stops asking to join when its admission is committed, before it is applied', () => {
    const { made } = peerManager({ join: 'h:9' });
    made.start(false);
    expect(made.followAdmission(coreOf(['n2']))).toBe(false);
    expect(made.followAdmission(coreOf(['n1', 'n2'], 0))).toBe(false);
    expect(made.hello().joining).toBe(true);
    expect(made.followAdmission(coreOf(['n1', 'n2']))).toBe(true);
    expect(made.hello().joining).toBe(false);
  });

  it('asks to join until it is a member with its own directory', () => {
    const { made } = peerManager({ join: 'h:9' });
    made.start(false);
    expect(made.hello().joining).toBe(true);
    made.committed(configurationOf(['n2']), 1);
    expect(made.hello().joining).toBe(true);
    made.committed(configurationOf(['n2'], ['n1']), 2);
    expect(made.hello().joining).toBe(false);
  });

  it('says how to add it when the first members are a cluster without it', () => {
    const initial = { 'peer-listen': 'h:1', 'initial-cluster': 'n1=h:1,n2=h:2' };
    const { made, warnings } = peerManager(initial);
    made.start(false);
    made.peerUp(helloOf('n2'));
    made.peerUp({ ...helloOf('n2'), configuration: configurationOf(['n1', 'n2']) });
    expect(warnings).toEqual([]);
    const restored = { ...helloOf('n2'), configuration: configurationOf(['n2']) };
    made.peerUp(restored);
    made.peerUp(restored);
    expect(warnings).toEqual([
      "this node is not a member of n2's cluster: to add it, run " +
        `'tgcache-node member add n1=h:1 --connect ${restored.clientAddress}'`,
    ]);
  });

  it('does not ask again once it was a member', () => {
    const { made } = peerManager({ join: 'h:9' });
    made.start(true);
    expect(made.hello().joining).toBe(false);
  });

  it('looks for members also where a peer that knows a newer configuration says', () => {
    const core = coreOf(['n1', 'n2', 'n3']);
    const { made, peerLists } = peerManager({}, core);
    made.started(core);
    const members = three.members.map((each) =>
      each.id === 'n2' ? { ...each, peerAddress: 'moved:2' } : each,
    );
    const hello = {
      ...helloOf('n3'),
      clusterId: 'cluster-1',
      configuration: { ...three, members },
      configurationIndex: 7,
    };
    const others = () => peerLists.at(-1)!.find(({ id }) => id === 'n2')!.otherAddresses;
    made.peerUp({ ...hello, clusterId: 'another' });
    expect(others()).toEqual([]);
    made.peerUp(hello);
    expect(others()).toEqual(['moved:2']);
    made.committed(three, 8);
    expect(others()).toEqual([]);
  });

  it('requirement 7: refuses other clusters, taken ids and a second node of one id', () => {
    const { made } = peerManager({});
    made.committed(three, 1);
    const refusal = (changes: Partial<PeerHello>) =>
      made.refusal({ ...helloOf('n2'), ...memberOf('n2'), ...changes });
    expect(refusal({})).toBeNull();
    expect(refusal({ level: 1 })).toMatch(
      /^n1 requires nodes of release 0.2.0 or later: stop all nodes, upgrade them, including n2/,
    );
    expect(refusal({ clusterId: 'another' })).toContain('this is cluster cluster-1');
    const elsewhere = { incarnation: 'x', peerAddress: 'h:2' };
    expect(refusal({ ...elsewhere, joining: true })).toContain('choose another id');
    expect(refusal({ ...elsewhere })).toBeNull();
    alive.add('n2');
    expect(refusal({ incarnation: 'x' })).toContain('already running with another data directory');
    expect(refusal({})).toBeNull();
  });
});
