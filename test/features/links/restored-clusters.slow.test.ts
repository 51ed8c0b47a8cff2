/** A restored cluster neither overwrites newer copies nor assumes that it is still the home. */
import { beforeEach, describe, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { linkFindings } from '../../../src/features/links/link-metrics.js';
import { Level } from '../../../src/levels.js';
import { pauseLinks } from '../../../src/node/snapshots/first-state.js';
import { commandOfLatin1 } from '../../../src/resp/words.js';
import { specByName } from '../../../src/statemachine/api/commands.js';
import { homeRefusal } from '../../../src/statemachine/api/links.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';
import { restart } from '../../harness/scenario/shards.js';
import { backupOf } from '../../harness/sim/backups.js';

type Name = 'eu' | 'us';
let clusters: Record<Name, Cluster>;
let backup: StateMachine;

const run = (name: Name, ...words: string[]) => clusters[name].leader.command(...words);
const link = (name: Name, ...words: string[]) => run(name, 'TGCACHE', 'LINK', ...words);
const statusOf = (name: Name) => clusters[name].leader.use(features.links).linkClients.statuses[0]!;
const reach = (name: Name, state: string) => until(() => statusOf(name).state === state);
const valuesIn = (name: Name) => run(name, 'MGET', 'k:1', 'k:2');
const expectDoubt = () =>
  expect(run('eu', 'SET', 'k:3', 'v')).rejects.toThrow(/^NOTHOME .* restored/);

function add(to: Name, from: Name, ...options: string[]) {
  const server = `127.0.0.1:${clusters[from].leader.port}`;
  return link(to, 'ADD', from, server, 'AS', to, 'PREFIX', 'k:', ...options);
}

async function restore(name: Name, state = backup): Promise<void> {
  pauseLinks(state);
  await restart(clusters[name], state);
  await pass(10_000);
}

/** `eu` is the home, and both clusters have a link. The backup of `eu` lacks the last write. */
beforeEach(async () => {
  clusters = {
    eu: await startCluster({ nodes: 1 }),
    us: await startCluster({ nodes: 1, seed: 2 }),
  };
  await run('eu', 'SET', 'k:1', 'old');
  await add('us', 'eu');
  await reach('us', 'follows');
  await add('eu', 'us');
  await reach('eu', 'idle');
  backup = backupOf(clusters.eu.leader.sim);
  await run('eu', 'MSET', 'k:1', 'new', 'k:2', 'new');
  await run('eu', 'TGCACHE', 'LINK-WAIT', 'us', '0');
});

describe('the copy of a restored home', () => {
  it('keeps its keys and reports a finding until COPY discards them', async () => {
    await restore('eu');
    expect(await valuesIn('us')).toEqual(['new', 'new']);
    expect(statusOf('us')).toMatchObject({ state: 'waits', error: expect.stringMatching(/COPY/) });
    expect(JSON.stringify(linkFindings(statusOf('us')))).toContain('its source was restored');
    await link('us', 'COPY', 'eu');
    await pass(10_000);
    expect(linkFindings(statusOf('us'))).toEqual([]);
    expect(await valuesIn('us')).toEqual(['old', null]);
  });

  it('passes its keys back after FORCE, and follows when the home returns', async () => {
    await restore('eu');
    await link('us', 'HOME', 'k:', 'us', 'FORCE');
    await link('eu', 'RESUME', 'us');
    await Promise.all([reach('eu', 'follows'), reach('us', 'idle')]);
    expect(await valuesIn('eu')).toEqual(['new', 'new']);
    await link('us', 'HOME', 'k:', 'eu');
    await reach('us', 'follows');
  });

  it('follows an emptied source once the link is added with REPLACE', async () => {
    await restart(clusters.eu, null);
    await pass(10_000);
    await link('us', 'REMOVE', 'eu');
    await add('us', 'eu', 'REPLACE');
    await reach('us', 'follows');
    expect(await valuesIn('us')).toEqual([null, null]);
  });
});

it('a restored copy follows its home again as soon as it is resumed', async () => {
  await restore('us', backupOf(clusters.us.leader.sim));
  await run('eu', 'DEL', 'k:2');
  await link('us', 'RESUME', 'eu');
  await pass(10_000);
  expect(await valuesIn('us')).toEqual(['new', null]);
});

describe('a restored home', () => {
  it('refuses linked writes until its link has reached the source', async () => {
    await restore('eu');
    await expectDoubt();
    await expect(run('eu', 'EVAL', "redis.call('SET', 'k:3', 1)", '0')).rejects.toThrow('NOTHOME');
    expect(await run('eu', 'SET', 'unlinked', 'v')).toBe('OK');
    const source = clusters.us.leader;
    source.crash();
    await link('eu', 'RESUME', 'us');
    await pass(10_000);
    await expectDoubt();
    await source.start();
    await reach('eu', 'idle');
    expect(await run('eu', 'SET', 'k:3', 'v')).toBe('OK');
  });

  it('becomes a copy if the home has moved since the backup', async () => {
    await link('eu', 'HOME', 'k:', 'us');
    await reach('eu', 'follows');
    // Otherwise this link would announce the move itself.
    await link('us', 'PAUSE', 'eu');
    await restore('eu');
    await expectDoubt();
    await link('eu', 'RESUME', 'us');
    await pass(10_000);
    await expect(run('eu', 'SET', 'k:3', 'v')).rejects.toThrow("written in the cluster 'us'");
    expect(await valuesIn('eu')).toEqual(['new', 'new']);
  });

  it.each([
    ['HOME', 'k:', 'eu', 'FORCE'],
    ['REMOVE', 'us'],
  ])('accepts writes after %s', async (...words) => {
    await restore('eu');
    await link('eu', ...words);
    expect(await run('eu', 'SET', 'k:3', 'v')).toBe('OK');
  });

  it('puts a job that was handed out back into its own queue', async () => {
    const worker = await clusters.eu.leader.connect();
    await run('eu', 'RPUSH', 'k:jobs', 'j1');
    await worker.call('BLPOP', 'k:jobs', 0);
    await restore('eu', backupOf(clusters.eu.leader.sim));
    await pass(120_000);
    expect(await run('eu', 'KEYS', '*jobs*')).toEqual(['k:jobs']);
  });

  it('accepts writes if the operator paused the link after it was confirmed', async () => {
    await restore('eu');
    await link('eu', 'RESUME', 'us');
    await reach('eu', 'idle');
    await link('eu', 'PAUSE', 'us');
    expect(await run('eu', 'SET', 'k:3', 'v')).toBe('OK');
  });

  it("never starts to refuse writes later if the backup's level was too low", async () => {
    const { keyspace } = backup;
    keyspace.level = Level.confirmedHomes - 1;
    pauseLinks(backup);
    backup.beginLog(backup.appliedIndex + 1);
    const write = commandOfLatin1(['set', 'k:3', 'v']);
    expect(homeRefusal(backup.homes, specByName('set')!, write, Level.confirmedHomes)).toBeNull();
  });
});
