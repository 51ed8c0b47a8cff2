/**
 * Commands that keep all nodes busy for longer than the election timeout: the leader stays. The
 * nodes run without compiled code, so that a second of work needs no millions of keys.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { deletesAll } from '../../../bench/throughput/stalls/long-commands.js';
import { type Reply, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { defaultElections, TestCluster } from '../../harness/processes/clusters.js';

const many = 100_000;
const keys = Array.from({ length: many }, (_, at) => `key:${at}`);
const pairs = keys.flatMap((key) => [key, 'x']);

interface Long {
  readonly name: string;
  /** Sent before, and not judged. */
  readonly before?: readonly string[][];
  readonly commands: readonly string[][];
  /** True if a refused command may be sent again without those before it. */
  readonly areIndependent?: true;
  /** What the last of them answers begins with. */
  readonly answer: string;
}

const fill = [['MSET', ...pairs]];

const usual: readonly Long[] = [
  { name: 'MSET of very many keys', commands: fill, answer: '+OK' },
  {
    name: 'DEL of very many keys',
    before: fill,
    commands: [['DEL', ...keys]],
    answer: `:${many}`,
  },
  {
    name: 'a script that deletes very many keys',
    before: fill,
    commands: [['EVAL', deletesAll, '0']],
    answer: `:${many}`,
  },
  {
    name: 'FLUSHDB beside another database',
    before: [['SET', 'other', 'x'], ['SELECT', '1'], ...fill, ['SELECT', '0']],
    commands: [['SELECT', '1'], ['FLUSHDB'], ['SELECT', '0']],
    answer: '+OK',
  },
];

const library = [
  '#!lua name=cleaner',
  `redis.register_function('clean', function() ${deletesAll} end)`,
].join('\n');

/**
 * Fewer, because the leader also needs time to encode them. Its followers only wait longer for an
 * entry that they know about.
 */
const queued = keys.slice(0, many / 2);

const others: readonly Long[] = [
  {
    name: 'EXEC of very many commands',
    commands: [['MULTI'], ...queued.map((key) => ['SET', key, 'x']), ['EXEC']],
    answer: `*${queued.length}`,
  },
  {
    name: 'a function that deletes very many keys',
    before: [...fill, ['FUNCTION', 'LOAD', library]],
    commands: [['FCALL', 'clean', '0']],
    answer: `:${many}`,
  },
  {
    name: 'several in one batch',
    before: fill,
    commands: [...fill, ['UNLINK', ...keys], ...fill, ['DEL', ...keys]],
    areIndependent: true,
    answer: `:${many}`,
  },
];

/**
 * Sends commands again while one is refused with TRYAGAIN. The leader does that while its followers
 * are still busy with the long command before. So independent commands go on from the refused one:
 * behind the same long commands, a slow machine would refuse it each time.
 */
async function askUntilAccepted(
  pipe: RespPipe,
  commands: readonly string[][],
  areIndependent = false,
): Promise<Reply[]> {
  for (let rest = commands; ; ) {
    const replies = await pipe.ask(rest);
    const refused = replies.findIndex(({ raw }) => raw.startsWith('-TRYAGAIN '));
    if (refused < 0) return replies;
    if (areIndependent) rest = rest.slice(refused);
  }
}

describe('a command that takes longer than an election timeout', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const env = () => ({ NODE_OPTIONS: '--jitless' });
    cluster = await TestCluster.start({ env, set: [defaultElections] });
  }, 120_000);
  afterAll(() => cluster?.destroy());

  it.each([...usual, ...others])(
    '$name: the leader stays',
    { timeout: 300_000 },
    async ({ before = [], commands, areIndependent, answer }) => {
      async function connectToLeader() {
        const leader = await cluster.leader();
        const pipe = await RespPipe.open(cluster.port(leader), 2);
        onTestFinished(() => pipe.close());
        return { leader, pipe };
      }
      if (before.length > 0) await askUntilAccepted((await connectToLeader()).pipe, before);
      const { leader, pipe } = await connectToLeader();
      const term = (await cluster.raft(leader)).get('term');
      const replies = await askUntilAccepted(pipe, commands, areIndependent);
      expect(replies.at(-1)!.raw.slice(0, answer.length)).toBe(answer);
      // All have applied it, and an election that it caused would be over.
      await cluster.equalDigest(120_000);
      const raft = await cluster.raft(await cluster.leader());
      expect([raft.get('leader_id'), raft.get('term')]).toEqual([leader, term]);
    },
  );
});
