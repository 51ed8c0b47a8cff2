/** The parts of `npm run bench` that are not loads: each prints its figures by itself. */

import { type Command, Option } from 'commander';
import { benchChangingSizes } from './changing-sizes.js';
import { benchNear } from './client/near-reads.js';
import { benchReplica } from './client/replicas.js';
import { benchClientMemory, type ClientMemoryOptions } from './client-memory/client-memory.js';
import { rows as clientRows } from './client-memory/rows.js';
import { layouts } from './client-memory/servers.js';
import { benchCompaction } from './compaction.js';
import { benchCost } from './cost.js';
import { benchFailover } from './failover.js';
import { benchFloor } from './floor/floor.js';
import { benchGrowth } from './growth.js';
import { benchHeadline } from './headline/headline.js';
import { benchHits, type HitsOptions } from './hits/hits.js';
import { benchHttp } from './http.js';
import { benchImport } from './import.js';
import { benchLinks } from './links.js';
import { benchLongCommands } from './long-commands.js';
import { benchMemory } from './memory.js';
import { addMemoryLimit } from './memory-limit/memory-limit.js';
import { benchProfile } from './profile.js';
import { benchQueues } from './queues.js';
import { benchReads } from './reads.js';
import { writeJson } from './report.js';
import { benchRestart } from './restart.js';
import { benchRounds } from './rounds.js';
import { benchSearch } from './search/search.js';
import { benchShardShares } from './shards/shard-shares.js';
import { benchMoves } from './shards/slot-moves.js';
import { benchShares } from './shares.js';
import { benchSingleCommands } from './single-commands.js';
import { benchSizes } from './sizes.js';
import { benchStalls } from './stalls.js';
import { benchTls } from './tls.js';

const million = '1000000';

interface SizesArguments {
  readonly rounds: string;
  readonly seconds: string;
  readonly loads: readonly string[];
  readonly bytes: readonly string[];
  readonly json?: string;
}

const adders = [
  ...[
    addHeadline,
    addReads,
    addRounds,
    addSingle,
    addFloor,
    addSizes,
    addCost,
    addMoves,
    addSearch,
  ],
  ...[addShares, addClients, addLong, addGrowth, addTls, addLinks, addImport, addQueues],
];

export function addOtherBenches(program: Command): void {
  program
    .command('hits')
    .description("hit ratios against Redis' policies at equal capacity")
    .option('--only <text>', 'workloads whose name holds this text')
    .option('--policy <name>', 'maxmemory-policy of ours', 'allkeys-tlru')
    .option(
      '--rate <n>',
      'requests per second, which decides what a window of touches holds',
      '10000',
    )
    .option('--live <minutes>', 'also a sample over RESP, against redis-server, paced', '0')
    .option('--json <file>', 'write all figures')
    .action(async (options: HitsOptions & { readonly json?: string }) => {
      const cells = await benchHits(options);
      if (options.json !== undefined) writeJson(options.json, cells);
    });
  for (const add of adders) add(program);
  program
    .command('http')
    .description('GETs and PUTs per second over HTTP, compared with etcd and plain Node.js')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    .action(({ rounds, seconds }: { rounds: string; seconds: string }) =>
      benchHttp(Number(rounds), Number(seconds)),
    );
  addStalls(program);
  addMemory(program);
  addMemoryLimit(program);
  program
    .command('failover')
    .description('from the fault of a leader to the next acknowledged write')
    .option('--rounds <n>', 'times per kind of fault', '20')
    .option('--only <text>', 'faults whose name holds this text', '')
    .action(({ rounds, only }: { rounds: string; only: string }) =>
      benchFailover(Number(rounds), only),
    );
  program
    .command('restart')
    .description('all nodes killed at once: until they serve again')
    .option('--keys <n>', 'keys held', million)
    .action(({ keys }: { keys: string }) => benchRestart(Number(keys)));
  program
    .command('profile')
    .description('where the time of a command goes, on the leader and on a follower')
    .option('--load <name>', 'SET, GET, 90/10, INCR, MSET10', 'SET')
    .option('--pipeline <n>', 'commands on their way per connection', '16')
    .option('--connections <n>', 'connections', '50')
    .option('--seconds <n>', 'length of the load', '5')
    .option('--top <n>', 'functions to print', '30')
    .option('--out <dir>', 'where profiles and flame graphs are kept', 'bench-profiles')
    .option('--set <setting...>', 'NAME=VALUE for the nodes', [])
    .action(benchProfile);
}

/** Runs the cases whose names contain the text, one after the other. */
async function runCases(cases: Record<string, () => Promise<void>>, only: string): Promise<void> {
  const chosen = Object.entries(cases).filter(([name]) => name.includes(only));
  if (chosen.length === 0) throw new Error(`the cases are: ${Object.keys(cases).join(', ')}`);
  for (const [, run] of chosen) await run();
}

function addHeadline(program: Command): void {
  program
    .command('headline')
    .description('rates and failovers beside Redis and etcd; writes them into the manual')
    .option('--rounds <n>', 'turns for each rate; figures are medians', Number, 5)
    .option('--seconds <n>', 'length of each', Number, 1)
    .option('--failovers <n>', 'runs for each fault and system', Number, 3)
    .action(benchHeadline);
}

function addStalls(program: Command): void {
  program
    .command('stalls')
    .description('latencies and event loop during snapshots, an expiry storm and compaction')
    .option('--only <text>', 'snapshots, compacted, or only its strings or hashes', '')
    .option('--rounds <n>', 'with and without a snapshot in turns', '5')
    .option('--keys <n>', 'keys held during snapshots', million)
    .option('--megabytes <n>', 'size of the data that is compacted', '1024')
    .option('--nodes <n>', 'nodes that compact it', '3')
    .action((given: Record<'only' | 'rounds' | 'keys' | 'megabytes' | 'nodes', string>) => {
      const size = { megabytes: Number(given.megabytes), nodes: Number(given.nodes) };
      const cases = {
        snapshots: () => benchStalls({ rounds: Number(given.rounds), keys: Number(given.keys) }),
        'compacted strings': () => benchCompaction('strings', size),
        'compacted hashes': () => benchCompaction('hashes', size),
      };
      return runCases(cases, given.only);
    });
}

function addMemory(program: Command): void {
  const someOf = (flags: string, text: string, all: readonly string[]) =>
    new Option(flags, text).choices(all).default(all, 'all');
  const rowNames = clientRows.map(({ name }) => name);
  program
    .command('memory')
    .description(
      'resident memory per key, with changing sizes and for clients, against redis-server',
    )
    .option('--only <text>', 'keys, sizes or clients', '')
    .option('--more', 'also with 10,000,000 keys')
    .option('--megabytes <n>', 'maxmemory while sizes change', '100')
    .addOption(someOf('--rows <name...>', 'what the clients do', rowNames))
    .addOption(someOf('--layouts <name...>', 'where the clients are', layouts))
    .option('--io-processes <n...>', 'values of this setting for the clients', ['0', '2'])
    .option('--factors <n...>', 'multiples of the number of clients', ['1', '10'])
    .option('--limit <MiB>', 'memory-limit for the clients, with maxmemory auto', Number)
    .option('--seconds <n>', 'for how long clients write, or read slowly', '10')
    .option('--set <setting...>', 'NAME=VALUE for the nodes of the clients', [])
    .action((given: ClientMemoryOptions & { only: string; more?: true; megabytes: string }) => {
      const { only, more, megabytes } = given;
      const cases = {
        keys: () => benchMemory(more === true ? [1_000_000, 10_000_000] : [1_000_000]),
        sizes: () => benchChangingSizes(Number(megabytes)),
        clients: () => benchClientMemory(given),
      };
      return runCases(cases, only);
    });
}

function addSearch(program: Command): void {
  program
    .command('search')
    .description('processor time, memory and longest work of search')
    .option('--only <pattern>', '384, 1536, JSON, texts, million, huge, HNSW or maxmemory', '')
    .option('--rounds <n>', 'turns; figures are medians', Number, 5)
    .option('--megabytes <n>', 'maxmemory while the peak is measured', Number, 256)
    .option('--modules <file...>', 'compare with a redis-server that loads these: search and JSON')
    .action(benchSearch);
}

function addQueues(program: Command): void {
  program
    .command('queues')
    .description('workers that wait for jobs, and streams, compared with redis-server')
    .option('--jobs <n>', 'jobs whose way to a worker is measured, per node', '500')
    .option('--workers <n>', 'idle workers', '1000')
    .option('--seconds <n>', 'how long idle workers are measured', '10')
    .option('--entries <n>', 'entries of a stream', '200000')
    .option('--bullmq <dir>', 'a folder where `npm install bullmq` was run')
    .option('--bull-jobs <n>', 'jobs that BullMQ adds and runs', '5000')
    .action(async (given: Record<string, string>) => {
      const [jobs, idleWorkers] = [Number(given.jobs), Number(given.workers)];
      const [seconds, entries] = [Number(given.seconds), Number(given.entries)];
      const { bullmq } = given;
      const bullJobs = Number(given.bullJobs);
      await benchQueues({ jobs, idleWorkers, seconds, entries, bullmq, bullJobs });
    });
}

function addReads(program: Command): void {
  program
    .command('reads')
    .description('linearizable GETs per second through one node and three, and of redis-server')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    // Shared out evenly among three nodes and two threads.
    .option('--connections <n>', 'connections, spread over the nodes', '48')
    .option('--keys <n>', 'keys held', '100000')
    .option('--json <file>', 'write all figures')
    .action(async ({ json, ...given }: Record<string, string>) => {
      const [rounds, seconds] = [Number(given.rounds), Number(given.seconds)];
      const [connections, keys] = [Number(given.connections), Number(given.keys)];
      const report = await benchReads({ rounds, seconds, connections, keys });
      if (json !== undefined) writeJson(json, report);
    });
}

function addRounds(program: Command): void {
  program
    .command('rounds')
    .description('GETs with few connections, compared with bare processes and redis-server')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    .option('--connections <n...>', 'numbers of connections', ['1', '8', '48'])
    .action(async (given: { rounds: string; seconds: string; connections: readonly string[] }) => {
      const [rounds, seconds] = [Number(given.rounds), Number(given.seconds)];
      await benchRounds({ rounds, seconds, connections: given.connections.map(Number) });
    });
}

function addFloor(program: Command): void {
  program
    .command('floor')
    .description('SETs beside three processes that do only what a replicated, synced SET needs')
    .option('--rounds <n>', 'turns; figures are medians', Number, 9)
    .option('--seconds <n>', 'length of each', Number, 1)
    .option('--only <text>', 'rows whose title contains this text', '')
    .option('--steps', 'also the floor with more and more parts of a node')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .action(benchFloor);
}

function addSingle(program: Command): void {
  program
    .command('single')
    .description(
      'GETs and SETs of clients at one node, with and without leases, beside redis-server',
    )
    .option('--rounds <n>', 'turns; figures are medians', '9')
    .option('--seconds <n>', 'length of each', '1')
    .option('--only <text>', 'rows whose title contains this text', '')
    .option('--json <file>', 'write all figures')
    .action(async ({ rounds, seconds, only, json }: Record<string, string | undefined>) => {
      const report = await benchSingleCommands(Number(rounds), Number(seconds), only ?? '');
      if (json !== undefined) writeJson(json, report);
    });
}

function addSizes(program: Command): void {
  program
    .command('sizes')
    .description('GETs and SETs of short and long values, compared with redis-server')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    .option('--loads <name...>', 'GET, SET', ['GET', 'SET'])
    .option('--bytes <n...>', 'lengths of the values', ['10000', '100000', '300000', '1000000'])
    .option('--json <file>', 'write all figures')
    .action(async ({ json, ...given }: SizesArguments) => {
      const [rounds, seconds] = [Number(given.rounds), Number(given.seconds)];
      const bytes = given.bytes.map(Number);
      const report = await benchSizes({ rounds, seconds, bytes, loads: given.loads });
      if (json !== undefined) writeJson(json, report);
    });
}

function addTls(program: Command): void {
  program
    .command('tls')
    .description('SETs and GETs with and without TLS, compared with redis-server')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    .option('--connections <n>', 'connections', '50')
    .option('--keys <n>', 'keys held', '100000')
    .option('--json <file>', 'write all figures')
    .action(async ({ json, ...given }: Record<string, string>) => {
      const [rounds, seconds] = [Number(given.rounds), Number(given.seconds)];
      const [connections, keys] = [Number(given.connections), Number(given.keys)];
      const report = await benchTls({ rounds, seconds, connections, keys });
      if (json !== undefined) writeJson(json, report);
    });
}

function addLinks(program: Command): void {
  program
    .command('links')
    .description('what a link costs the cluster that it copies from, and how late changes arrive')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '1')
    .option('--changes <n>', 'changes whose delay is measured', '1000')
    .action(({ rounds, seconds, changes }: Record<'rounds' | 'seconds' | 'changes', string>) =>
      benchLinks({ rounds: Number(rounds), seconds: Number(seconds), changes: Number(changes) }),
    );
}

function addImport(program: Command): void {
  program
    .command('import')
    .description('keys a second from a file and a server, compared with SCAN, DUMP and RESTORE')
    .option('--rounds <n>', 'times each; figures are medians', '3')
    .option('--keys <n>', 'keys in the file', '200000')
    .action(({ rounds, keys }: Record<'rounds' | 'keys', string>) =>
      benchImport(Number(rounds), Number(keys)),
    );
}

function addLong(program: Command): void {
  program
    .command('long')
    .description('how long clients wait for one command on very many keys or members')
    .option('--rounds <n>', 'times each; figures are medians', '3')
    .option('--only <text>', 'commands whose names contain this text')
    .action(({ rounds, only }: { rounds: string; only?: string }) =>
      benchLongCommands(Number(rounds), only),
    );
}

function addGrowth(program: Command): void {
  program
    .command('growth')
    .description('processor time of operations at one and ten times the size')
    .option('--only <text>', 'operations whose names contain this text', '')
    .option('--json <file>', 'write all figures')
    .action(async ({ only, json }: { only: string; json?: string }) => {
      const rows = await benchGrowth(only);
      if (json !== undefined) writeJson(json, rows);
    });
}

function addCost(program: Command): void {
  program
    .command('cost')
    .description('CPU time of single SETs over all nodes, and of an idle node')
    .option('--rounds <n>', 'turns; figures are medians', '10')
    .option('--seconds <n>', 'length of each', '2')
    .option('--idle-seconds <n>', 'length of the look at idle nodes', '20')
    .option('--only <text>', 'loads whose title holds this text, or idle', '')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .option('--json <file>', 'write all figures')
    .action(async ({ json, only, baseline, ...given }: Record<string, string | undefined>) => {
      const [rounds, seconds] = [Number(given.rounds), Number(given.seconds)];
      const idleSeconds = Number(given.idleSeconds);
      const more = { only: only ?? '', baseline: baseline ?? null };
      const report = await benchCost({ rounds, seconds, idleSeconds, ...more });
      if (json !== undefined) writeJson(json, report);
    });
}

function addMoves(program: Command): void {
  program
    .command('moves')
    .description('slots move between shards while clients write, compared with Valkey Cluster')
    .option('--rounds <n>', 'moves of each; times are medians', Number, 3)
    .option('--only <text>', 'rows whose name contains this text', '')
    .action(({ rounds, only }: { rounds: number; only: string }) => benchMoves(rounds, only));
}

function addShares(program: Command): void {
  program
    .command('shares')
    .description('three nodes and redis-server, with the same share of a core for each process')
    .option('--rounds <n>', 'turns; figures are medians (default: 5, with I/O processes 3)')
    .option('--seconds <n>', 'length of each (default: 3, with I/O processes 2)')
    .option('--share <n>', 'share of a core for a process (default: 0.3, with I/O processes 0.12)')
    .option('--io-processes <n>', 'this setting, also compared with nodes without it', '0')
    .option('--shards', 'one, two and four shards beside Valkey Cluster, with a share of 0.1')
    .option('--only <text>', 'loads whose title contains this text', '')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .option('--json <file>', 'write all figures')
    .action(async ({ json, only, baseline, ...given }: Record<string, string | undefined>) => {
      if (given.shards !== undefined) {
        const { rounds = 5, seconds = 3, share = 0.1 } = given;
        return benchShardShares(Number(rounds), Number(seconds), Number(share));
      }
      const ioProcesses = Number(given.ioProcesses);
      // With I/O processes there are more loads, and the shares of nine processes must fit.
      const rounds = Number(given.rounds ?? (ioProcesses > 0 ? 3 : 5));
      const seconds = Number(given.seconds ?? (ioProcesses > 0 ? 2 : 3));
      const share = Number(given.share ?? (ioProcesses > 0 ? 0.12 : 0.3));
      const more = { share, ioProcesses, only: only ?? '', baseline: baseline ?? null };
      const report = await benchShares({ rounds, seconds, ...more });
      if (json !== undefined && report !== null) writeJson(json, report);
    });
}

function addClients(program: Command): void {
  program
    .command('near')
    .description('reads from the memory of an application, compared with other libraries')
    .option('--rounds <n>', 'turns; figures are medians', '7')
    .option('--keys <n>', 'keys held', '10000')
    .action(({ rounds, keys }: { rounds: string; keys: string }) =>
      benchNear(Number(rounds), Number(keys)),
    );
  program
    .command('replica')
    .description('until an application holds all keys, and until it knows of a change')
    .option('--keys <n>', 'keys held', million)
    .action(({ keys }: { keys: string }) => benchReplica(Number(keys)));
}
