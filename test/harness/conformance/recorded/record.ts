/**
 * `node dist/test/harness/conformance/recorded/record.js --server PROGRAM NAME...` sends the random
 * commands of these sets to a node and to that server, and stops at the first different reply.
 */
import { Command } from 'commander';
import { startRedisServer } from '../../processes/shared/redis-server.js';
import { startRealNode } from '../../scenario/real-node.js';
import { RespPipe } from '../resp-pipe.js';
import { commandsOfSeed, type Exchange, exchange, saveCases } from './case-set.js';
import { caseSets } from './case-sets.js';

/** One seed for each protocol. */
const savedSeeds = 2;

const program = new Command('record')
  .argument('<NAME...>', Object.keys(caseSets).join(', '))
  .requiredOption('--server <PROGRAM>', 'the redis-server or valkey-server to compare with')
  .option('--seeds <COUNT>', 'the number of sequences per set', Number, 200)
  .option('--save', "replace the recorded cases with the server's replies")
  .parse();
const options = program.opts<{ server: string; seeds: number; save?: true }>();
for (const name of program.args) if (!(name in caseSets)) program.error(`unknown set ${name}`);

/** Returns a description of the first difference, or null. */
async function compare(name: string, theirs: RespPipe, ours: RespPipe): Promise<string | null> {
  const set = caseSets[name]!;
  const saved: Exchange[] = [];
  for (let seed = 0; seed < options.seeds; seed++) {
    const commands = commandsOfSeed(set, seed);
    const expected = await exchange(set, theirs, commands);
    const found = await exchange(set, ours, commands);
    const at = expected.findIndex(([, reply], nth) => reply !== found[nth]![1]);
    if (at >= 0) {
      const [before, ours] = [expected.slice(Math.max(0, at - 5), at + 1), found[at]![1]];
      const lines = [...before, ['but the node replied', ours]].map((each) => JSON.stringify(each));
      return [`seed ${seed}, command ${at}:`, ...lines].join('\n');
    }
    if (seed < savedSeeds) saved.push(...expected);
  }
  if (options.save) saveCases(name, saved);
  return null;
}

const server = await startRedisServer(['--save', ''], { program: options.server });
const node = await startRealNode();
const [theirs, ours] = [await RespPipe.open(server.port, 2), await RespPipe.open(node.port, 2)];
try {
  for (const name of program.args) {
    const difference = await compare(name, theirs, ours);
    console.log(`${name}: ${difference ?? `the same replies for ${options.seeds} seeds`}`);
    if (difference !== null) process.exitCode = 1;
  }
} finally {
  for (const pipe of [theirs, ours]) pipe.close();
  await Promise.all([server.stop(), node.stop()]);
}
