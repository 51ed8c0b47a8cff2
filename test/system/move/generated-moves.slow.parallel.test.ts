/**
 * Moves generated content between tgcache and each version of Redis and Valkey, in each way. An
 * inventory of both sides then says what is missing, and the verdict and exit code must agree.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';
import { call } from '../../cmd/call.js';
import { freePorts, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';
import { Changes, highDatabase, type Obstacle, obstaclesOf, shortArguments } from './content.js';
import { differences, inventoryOf } from './inventory.js';
import { RunningCommand } from './running-command.js';
import { Side, startMasters, startServer, type Version, versions } from './servers.js';

const seeds = Array.from({ length: byTier({ usual: 1, full: 8 }) }, (_, at) => at + 1);
const claims = /Complete: |has every write|has all (keys|changes)|without losing/;

let dir: string;
let cluster: TestCluster;
let own: Side;
let connect: readonly string[];
const servers = new Map<Version, Side>();
const clusters = new Map<Version, Side>();
/** Redis 7.0 has fewer databases than tgcache here, and the others have more. */
const databasesOf = (version: Version) => (version === 'Redis 7.0' ? '4' : '24');

beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-moves-'));
  const starting = versions.flatMap((version) => [
    startServer(version, dir, '--databases', databasesOf(version)).then((side) =>
      servers.set(version, side),
    ),
    startMasters(version, dir).then((side) => clusters.set(version, side)),
  ]);
  [cluster] = await Promise.all([
    TestCluster.start({ nodes: 1, set: [shortArguments] }),
    ...starting,
  ]);
  const port = cluster.port(await cluster.leader());
  own = await Side.at([port]);
  connect = ['--connect', `127.0.0.1:${port}`];
});
afterAll(async () => {
  await Promise.all([own, ...servers.values(), ...clusters.values()].map((side) => side?.stop()));
  await cluster?.destroy();
  rmSync(dir, { recursive: true, force: true });
});
beforeEach(async () => {
  for (const side of servers.values()) await side.run('REPLICAOF NO ONE');
  for (const side of [...servers.values(), ...clusters.values()]) {
    await side.run('CLIENT UNPAUSE', ['CONFIG', 'SET', 'notify-keyspace-events', '']);
    await side.empty();
  }
  await own.empty();
});
afterEach(() => RunningCommand.killAll());

const missingFrom = async (side: Side) =>
  differences(await inventoryOf(side), await inventoryOf(own));
const isUser = (name: string) => name.startsWith('user ');
const namesOf = (obstacles: readonly Obstacle[]) => obstacles.map(({ name }) => name).sort();

function chanceFor(seed: number, version: Version, way: number) {
  return random(2 * (1_000_003 * seed + 1009 * versions.indexOf(version) + way) + 1);
}

/** Expects a line about each obstacle, and about none of the mended ones. */
function expectListed(text: string, all: readonly Obstacle[], left = all): void {
  expect(namesOf(all.filter(({ line }) => line.test(text))), text).toEqual(namesOf(left));
}

/** Runs the printed switch, and returns the exit code of the import. */
async function switchOver(importer: RunningCommand, source: Side): Promise<number | null> {
  const [step] = await importer.prints(/failover to .*|client pause .*/);
  // The import may be connecting again.
  await waitFor('the start of the switch', () => source.run(step));
  if (step.startsWith('failover')) await importer.prints(/Switched: /);
  return importer.end('SIGINT');
}

async function expectCompared(source: Side, left: readonly Obstacle[]): Promise<void> {
  const { code, error, out } = await call('import', 'compare', source.url, ...connect);
  const compared = left.filter(({ name }) => !isUser(name));
  expect([code, /are equal/.test(error)], out + error).toEqual(
    compared.length === 0 ? [0, true] : [1, false],
  );
  expectListed(out, compared);
  expect(out.split('\n')).toHaveLength(compared.length + 1);
}

describe.each(seeds)('seed %i', (seed) => {
  const liveCases = versions.flatMap((version, at) => {
    const way = (of: string, hasPsync: boolean, turn: number) => {
      // Each way ends in both manners, with some version.
      return { version, of, hasPsync, isMended: (seed + at + turn) % 2 === 0 };
    };
    return [
      way('server', true, 0),
      way('server', false, 1),
      way('cluster', (seed + at) % 4 > 1, 0),
    ];
  });

  it.each(liveCases)(
    'follows a $of of $version, PSYNC $hasPsync, all mended $isMended',
    async (test) => {
      const { hasPsync, isMended, of, version } = test;
      const source = (of === 'server' ? servers : clusters).get(version)!;
      const hasDatabases = of === 'server' || version === 'Valkey 9.1';
      const below = chanceFor(seed, version, liveCases.indexOf(test));
      const changes = new Changes(below, hasDatabases ? 3 : 1);
      const early = obstaclesOf(version).filter((_, at) => at === seed % 2 || below(2) === 0);
      const late = obstaclesOf(version).filter(({ name }) => !namesOf(early).includes(name));
      if (hasDatabases && version !== 'Redis 7.0') late.push(highDatabase);
      const all = [...early, ...late];
      const cwd = mkdtempSync(path.join(dir, 'import-'));
      const words = [
        'import',
        'follow',
        source.url,
        ...connect,
        ...(hasPsync ? [] : ['--no-psync']),
      ];

      await own.run(...all.flatMap(({ inCluster = [] }) => inCluster));
      await source.ask(changes.everyKind());
      await source.run(...early.flatMap(({ add }) => add));
      const first = new RunningCommand(cwd, words);
      await first.prints(/Incomplete: .*--accept-loss/s);
      expectListed(first.text, all, early);
      await source.ask(changes.any(150, { keepsFirst: true }));
      await source.run(...late.flatMap(({ add }) => add), 'SET marker 1');
      await waitFor('the changes', async () => (await own.run('EXISTS marker'))[0] === '1' || null);
      await source.ask(changes.quiet(20));
      expect(await first.end('SIGINT'), first.text).toBe(1);
      expect(first.text).not.toMatch(claims);
      expect(first.text).not.toMatch(/failover to|client pause/);
      expect(await missingFrom(source)).toEqual(namesOf(all));
      expectListed(first.text.slice(first.text.indexOf('tgcache-node: ')), all);

      // The next run knows the losses, although the source does not send these keys again.
      const second = new RunningCommand(cwd, isMended ? words : [...words, '--accept-loss']);
      await source.ask(changes.any(50, { keepsFirst: true }));
      const [report] = await second.prints(/Incomplete: .*To switch/s);
      expect(second.text).toMatch(/Continuing the import/);
      expect(second.text).not.toMatch(/Copying \d+ keys/);
      expectListed(report, all);
      const left = isMended
        ? []
        : all.filter((_, at) => at === seed % all.length || below(2) === 0);
      await source.run(...all.filter((each) => !left.includes(each)).flatMap(({ mend }) => mend));
      await source.ask(changes.any(50, { keepsFirst: !isMended }));
      if (isMended) await second.prints(/Complete: /);
      await source.ask(changes.quiet(20));
      const code = await switchOver(second, source);
      expect(await missingFrom(source)).toEqual(namesOf(left));
      expect(code, second.text).toBe(isMended ? 0 : 1);
      if (isMended) expect(second.text).toMatch(/has every write|has all changes/);
      else {
        expect(second.text).not.toMatch(claims);
        expectListed(second.text.slice(second.text.indexOf('tgcache-node: ')), all, left);
      }
      await expectCompared(source, left);
    },
  );

  it.each(versions)('imports a file of %s', async (version) => {
    const source = servers.get(version)!;
    const changes = new Changes(chanceFor(seed, version, 20), 3);
    const all = obstaclesOf(version).filter(({ name }) => !isUser(name));
    if (version !== 'Redis 7.0') all.push(highDatabase);
    await source.ask([...changes.everyKind(), ...changes.any(200)]);
    for (const left of [all, []]) {
      await source.run(...all.flatMap(({ add, mend }) => (left === all ? add : mend)));
      const [[, folder]] = (await source.run('CONFIG GET dir', 'SAVE')) as [string[]];
      const file = path.join(folder!, 'dump.rdb');
      const { code, out } = await call('import', 'file', file, ...connect, '--replace');
      expect((await missingFrom(source)).filter((name) => !isUser(name))).toEqual(namesOf(left));
      expect(code).toBe(left.length === 0 ? 0 : 1);
      expectListed(out, all, left);
    }
  });

  /** Fills the cluster, and returns the generator for further changes. */
  async function fillCluster(version: Version, way: number): Promise<Changes> {
    const changes = new Changes(chanceFor(seed, version, way), 3);
    await own.ask([...changes.everyKind(), ...changes.any(200, { keepsFirst: true })]);
    return changes;
  }

  /** Returns the names of the keys that this version cannot take. None has the modules. */
  async function unreadableBy(version: Version): Promise<string[]> {
    const isUnreadable = ([name, text]: [string, string]) =>
      text.includes('MBbloom--') ||
      (version === 'Redis 7.0' && name.includes(' fields') && /"\d{13}"/.test(text));
    return [...(await inventoryOf(own))]
      .filter(isUnreadable)
      .map(([name]) => name)
      .sort();
  }

  const missingIn = async (side: Side) => (await missingFrom(side)).filter((name) => !isUser(name));

  it.each(versions)('goes back to a running %s', async (version) => {
    const target = servers.get(version)!;
    const changes = await fillCluster(version, 21);
    const [port] = await freePorts(1);
    const exporter = new RunningCommand(dir, ['export', 'serve', String(port), ...connect]);
    await exporter.prints(/Waiting for followers/);
    const listener = await Side.at([port!]);
    onTestFinished(() => listener.stop());
    await target.run(`REPLICAOF 127.0.0.1 ${port}`);
    await waitFor(
      'the copy',
      async () => /link_status:up/.test(String(await target.run('INFO replication'))) || null,
    );
    await own.ask([...changes.any(150, { keepsFirst: true }), ...changes.quiet(20)]);
    const turn = (seed + versions.indexOf(version)) % 3;
    if (turn > 0) await own.run('BF.ADD filter a');
    const left = await unreadableBy(version);
    expect(left.length > 0).toBe(version === 'Redis 7.0' || turn > 0);
    if (left.length > 0) {
      // The server gets all else, but WAIT never says that it has everything.
      await expect.poll(() => missingIn(target)).toEqual(left);
      expect(await listener.ask([['WAIT', '1', '500']])).not.toEqual(['1']);
    }
    const isMended = turn < 2;
    if (isMended) {
      for (const [, database, key] of left.map((name) => name.split(' '))) {
        await own.run(`SELECT ${database}`, `DEL ${key}`, 'SELECT 0');
      }
      expect(await listener.ask([['WAIT', '1', '60000']]), exporter.text).toEqual(['1']);
    }
    await target.run('REPLICAOF NO ONE');
    expect(await missingIn(target)).toEqual(isMended ? [] : left);
    expect(await exporter.end('SIGINT'), exporter.text).toBe(isMended ? 0 : 1);
  });

  it.each(versions)('goes back to %s in a file', async (version) => {
    await fillCluster(version, 22);
    const hasFilter = (seed + versions.indexOf(version)) % 2 === 0;
    if (hasFilter) await own.run('BF.ADD filter a');
    const folder = mkdtempSync(path.join(dir, 'export-'));
    const format = { 'Redis 7.0': 'redis7.0', 'Redis 8.8': 'redis7.4', 'Valkey 9.1': 'valkey9' };
    const file = path.join(folder, 'dump.rdb');
    const { code, error } = await call(
      'export',
      'file',
      file,
      ...connect,
      '--for',
      format[version],
    );
    const target = await startServer(version, dir, '--dir', folder);
    onTestFinished(() => target.stop());
    const left = await unreadableBy(version);
    expect(await waitFor('the keys', () => missingIn(target))).toEqual(left);
    expect(code, error).toBe(version === 'Redis 7.0' || hasFilter ? 1 : 0);
    for (const name of left) expect(error).toContain(`'${name.split(' ')[2]}'`);
  });
});
