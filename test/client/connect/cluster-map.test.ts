/** Which node `connect` goes to: what it learns of them, and whom it prefers. */
import { describe, expect, it } from 'vitest';
import {
  ClusterMap,
  type Preference,
  parseLocation,
} from '../../../src/client/connect/cluster-map.js';
import { nameOf, parseAddress, parseServers } from '../../../src/client/connect/servers.js';

const nodes = [
  { port: 1, role: 'master', health: 'online', 'availability-zone': 'a', location: '52.5,13.4' },
  { port: 2, role: 'replica', health: 'online', 'availability-zone': 'b', location: '48.9,2.4' },
  { port: 3, role: 'replica', health: 'fail', 'availability-zone': 'b', location: '48.9,2.4' },
  { port: 4, role: 'replica', health: 'online' },
];
const asMap = [{ slots: [], nodes: nodes.map((node) => ({ endpoint: 'host', ...node })) }];
/** As RESP2 has it. */
const asList = asMap.map((shard) => [
  'slots',
  [],
  'nodes',
  shard.nodes.map((node) => Object.entries(node).flat()),
]);

function order(wanted: Partial<Preference> = {}, shards: unknown = asMap): string {
  const preference = { preferred: [], zone: null, location: null, ...wanted };
  const given = [parseAddress('host:4'), parseAddress('given:5')];
  const map = new ClusterMap(() => given, preference);
  map.learn(shards);
  return map.inOrder().map(nameOf).join(' ');
}

describe('the order of nodes', () => {
  it.each([
    ['the leader first', {}, 'host:1 host:2 host:4 given:5 host:3'],
    ['a zone', { zone: 'b' }, 'host:2 host:1 host:4 given:5 host:3'],
    ['a place', { location: parseLocation('51.5,-0.1') }, 'host:2 host:1 host:4 given:5 host:3'],
    [
      'a zone before a place',
      { zone: 'a', location: parseLocation('51.5,-0.1') },
      /^host:1 host:2/,
    ],
    ['named ones', { preferred: [parseAddress('x:9'), parseAddress('host:4')] }, /^x:9 host:4 h/],
  ])('has %s', (_, wanted, expected) => {
    for (const shards of [asMap, asList]) expect(order(wanted, shards)).toMatch(expected);
  });

  it('has the fastest first among equal ones, and leaves a node only for a much faster one', () => {
    const map = new ClusterMap(() => [], { preferred: [], zone: 'b', location: null });
    const zones = ['a', 'b', 'b', 'b'];
    const inZones = nodes.map((node, at) => {
      return { ...node, endpoint: 'host', health: 'online', 'availability-zone': zones[at] };
    });
    map.learn([{ slots: [], nodes: inZones }]);
    const equals = () => map.bestNodes.map(({ address }) => nameOf(address)).join(' ');
    expect(equals()).toBe('host:2 host:3 host:4');
    map.responseTimes = new Map([
      ['host:1', 1],
      ['host:2', 100],
      ['host:3', 80],
    ]);
    const orderAt = (current: string | null) =>
      map
        .inOrder(current === null ? null : parseAddress(current))
        .map(nameOf)
        .join(' ');
    expect(orderAt(null)).toBe('host:3 host:2 host:4 host:1');
    expect(orderAt('host:2')).toMatch(/^host:2/);
    map.responseTimes = new Map([...map.responseTimes, ['host:3', 70]]);
    expect(orderAt('host:2')).toMatch(/^host:3/);
    map.markFailed(parseAddress('host:3'));
    expect(equals()).toBe('host:2 host:4');
  });

  it('lists nodes last that could not serve, and follows the leader', () => {
    const map = new ClusterMap(() => [], { preferred: [], zone: null, location: null });
    map.learn(asMap);
    map.markFailed(parseAddress('host:1'));
    expect(nameOf(map.inOrder()[0]!)).toBe('host:2');
    map.setLeader(parseAddress('host:4'));
    expect(nameOf(map.inOrder()[0]!)).toBe('host:4');
  });
});

describe('servers', () => {
  it('are URLs of node-redis', () => {
    const servers = parseServers(['rediss://me:a%20b@one:1/3', 'rediss://[::1]']);
    expect(servers).toMatchObject({ tls: true, username: 'me', password: 'a b', database: 3 });
    expect(servers.addresses.map(nameOf)).toEqual(['one:1', '[::1]:7001']);
  });

  it.each(['one:1', 'http://one', 'redis://', 'redis://one/x'])("are no '%s'", (url) => {
    expect(() => parseServers([url])).toThrow(TypeError);
  });

  it('may all have the same location', () => {
    for (const wrong of ['1', '91,0', '1,2,3', 'x,y']) {
      expect(() => parseLocation(wrong)).toThrow('LAT,LON');
    }
  });
});
