/** Changes of links at a node that has not yet applied what another node has acknowledged. */
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { LogWriter } from '../../../src/group/log-writer.js';
import { homeText } from '../../../src/statemachine/parts/links/homes.js';
import { linkSetSpec } from '../../../src/statemachine/parts/links/link-commands.js';
import {
  type Client,
  type Cluster,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';
import { cutOff, missing } from '../../harness/scenario/situations.js';

let cluster: Cluster;
let leader: ScenarioNode;
let follower: ScenarioNode;
let client: Client;

const link = (...words: string[]) => client.call('TGCACHE', 'LINK', ...words);
const add = () => link('ADD', 'eu', 'host:1', 'AS', 'us', 'PREFIX', 'k:');
const setting = (name: string) => leader.machine.clusterSetting(name);

beforeAll(async () => {
  cluster = await startCluster();
  [leader, follower] = [cluster.leader, cluster.node('n3')];
  client = await follower.connect();
  await add();
});

describe('a link that another node has just paused', () => {
  afterEach(() => link('RESUME', 'eu'));

  it.each([
    ['continues after RESUME', () => link('RESUME', 'eu'), false],
    ['stays paused when it is added again', add, true],
  ])('%s', async (_, change, isPaused) => {
    const running = setting('link:eu')!;
    await missing(cluster, follower, () => leader.command('TGCACHE', 'LINK', 'PAUSE', 'eu'));
    const paused = setting('link:eu');
    expect(paused).toBe(running.replace('"isPaused":false', '"isPaused":true'));
    expect(paused).not.toBe(running);
    expect(await change()).toBe('OK');
    await cluster.ready();
    expect(setting('link:eu')).toBe(isPaused ? paused : running);
  });
});

it('does not take a home for the present one that has just moved', async () => {
  /** The leader logs a new home, as when it has learned it from another cluster. */
  const learn = (home: string, epoch: number) => {
    const name = 'link-home:k:';
    const words = [name, setting(name) ?? '', homeText({ home, epoch, via: [] })];
    return new LogWriter(leader.group, leader.server.clock).write(linkSetSpec, words);
  };
  await learn('us', 1);
  await missing(cluster, follower, () => learn('asia', 2));
  await expect(link('HOME', 'k:', 'us')).rejects.toThrow(/the home is the cluster 'asia'/);
});

it('changes nothing if no leader confirms that the node is current', async () => {
  await cutOff(cluster, follower);
  for (const words of [
    ['PAUSE', 'eu'],
    ['REMOVE', 'eu'],
    ['HOME', 'k:', 'us'],
    ['COPY', 'eu'],
  ]) {
    await expect(link(...words), words[0]).rejects.toThrow(/^TRYAGAIN no leader confirmed in time/);
  }
  cluster.heal();
  await cluster.ready();
  expect(setting('link:eu')).toContain('"isPaused":false');
});
