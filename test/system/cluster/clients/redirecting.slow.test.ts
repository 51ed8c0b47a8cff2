/**
 * Clients that look for the leader themselves, through its elections: cluster mode, Sentinel, and
 * one behind HAProxy, whose check looks for it.
 */
import { afterAll, beforeAll, describe, it } from 'vitest';
import { type ClientKind, Fleet } from '../../../harness/clients/fleet.js';
import { type Haproxy, startHaproxy } from '../../../harness/clients/haproxy.js';
import {
  ioredisAt,
  ioredisCluster,
  ioredisClusterPipelines,
  ioredisClusterReplicas,
  ioredisPlain,
  ioredisSentinel,
} from '../../../harness/clients/ioredis-kinds.js';
import {
  nodeRedisCluster,
  nodeRedisClusterReplicas,
  nodeRedisSentinel,
} from '../../../harness/clients/node-redis-kinds.js';
import { redisPyCluster, redisPySentinel } from '../../../harness/clients/redis-py-kinds.js';
import { redisRbCluster, redisRbSentinel } from '../../../harness/clients/redis-rb-kinds.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';

let haproxy: Haproxy | null = null;
const throughHaproxy: ClientKind = {
  name: 'ioredis through HAProxy',
  connect: () => ioredisAt(haproxy!.leaderPort),
  // With `redirect`, MOVED between the change of leader and the next check.
  mayFail: new RegExp(`^MOVED |${ioredisPlain.mayFail.source}`),
};

/** With `redirect`, it receives MOVED until its connection is closed after a second. */
function throughSentinel(kind: ClientKind): ClientKind {
  return { ...kind, mayFail: new RegExp(`(^|: )MOVED |${kind.mayFail.source}`) };
}

const kinds = [
  ioredisCluster,
  ioredisClusterPipelines,
  ioredisClusterReplicas,
  throughSentinel(ioredisSentinel),
  nodeRedisCluster,
  nodeRedisClusterReplicas,
  nodeRedisSentinel,
  redisPyCluster,
  throughSentinel(redisPySentinel),
  redisRbCluster,
  throughSentinel(redisRbSentinel),
  throughHaproxy,
];

const modes = ['auto', 'redirect'];

describe.each(modes)('follower-writes %s, the leader killed and changed', (mode) => {
  let cluster: TestCluster;
  let fleet: Fleet;

  beforeAll(async () => {
    cluster = await TestCluster.start({ set: [`follower-writes=${mode}`] });
    haproxy = await startHaproxy(cluster);
    fleet = await Fleet.start(cluster, kinds);
    await fleet.throughElections();
  }, 240_000);
  afterAll(async () => {
    await fleet?.close();
    haproxy?.stop();
    await cluster?.destroy();
  });

  it.each(kinds)('$name loses no write and receives only documented errors', (kind) =>
    fleet.judge(kind),
  );

  it("HAProxy's checks find the leader, and every node", async () => {
    const leader = await cluster.leader();
    const finds = (backend: 'leader' | 'any', ids: readonly string[]) =>
      waitFor(`HAProxy to find ${ids}`, async () =>
        (await haproxy!.up(backend)).join() === ids.join() ? true : null,
      );
    await finds('leader', [leader]);
    await finds('any', cluster.ids);
  });
});
