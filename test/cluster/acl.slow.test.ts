/** Users on every node: replicated, and enforced wherever a client comes, also in elections. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Client,
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  until,
  type Value,
  waitFor,
} from '../harness/scenario/index.js';
import { byTier } from '../harness/tiers/by-tier.js';

let cluster: Cluster;
beforeEach(async () => {
  const set = { 'follower-writes': 'forward', 'snapshot-threshold-bytes': '64kb' };
  cluster = await startCluster({ set });
});

async function logIn(node: ScenarioNode, name: string): Promise<Client> {
  const client = await node.connect();
  expect(await client.call('AUTH', name, 'pw'), node.id).toBe('OK');
  return client;
}

/** On the leader, and applied on all nodes. */
async function setUser(...rules: string[]): Promise<void> {
  const leader = cluster.leader;
  expect(await leader.command('ACL', 'SETUSER', ...rules)).toBe('OK');
  await cluster.equalDigest();
}

/** Every command and sub-command with as many arguments as it must have. */
async function everyCommand(): Promise<string[][]> {
  const names = (await cluster.node('n1').command('COMMAND', 'LIST')) as string[];
  const infos = (await cluster.node('n1').command('COMMAND', 'INFO', ...names)) as unknown[][];
  const containers = new Set(names.filter((name) => name.includes('|')).map(firstWord));
  // Logins need no rights. The last one needs the right to the command behind it.
  const free = ['auth', 'hello', 'tgcache|shard-login', 'quit', 'reset', 'tgcache|once'];
  // The library asks each node about its cluster and the connection, whatever its user may do.
  free.push('tgcache|identity', 'tgcache|input');
  return names.flatMap((name, at) => {
    const words = name.split('|');
    if (free.includes(name) || (containers.has(name) && words.length === 1)) return [];
    while (words.length < Math.abs(Number(infos[at]![1]))) words.push('1');
    return [words];
  });
}

const firstWord = (name: string) => name.split('|')[0]!;
const textOf = (answer: Value) => (answer instanceof Error ? answer.message : String(answer));

/** What the user heard that is no refusal. */
async function refusedAll(client: Client, commands: readonly string[][]): Promise<string[]> {
  const letThrough: string[] = [];
  for (const words of commands) {
    const text = textOf(await client.reply(...words));
    if (!/^(EXECABORT .*: )?NOPERM /.test(text)) letThrough.push(`${words.join(' ')}: ${text}`);
  }
  return letThrough;
}

describe('users', () => {
  it('can log in and use new permissions at any node at once', async () => {
    const leader = cluster.leader;
    const followers = cluster.followers;
    await leader.command('SET', 'k', 'v');
    const admin = await leader.connect();
    const answers: string[] = [];
    for (let round = 0; round < byTier({ quick: 5, usual: 25, full: 200 }); round++) {
      const node = followers[round % 2]!;
      expect(await admin.reply('ACL', 'SETUSER', `u${round}`, 'on', '>pw', '~*')).toBe('OK');
      const client = await node.connect();
      answers.push(textOf(await client.reply('AUTH', `u${round}`, 'pw')));
      await admin.reply('ACL', 'SETUSER', `u${round}`, '+get');
      answers.push(textOf(await client.reply('GET', 'k')));
    }
    expect([...new Set(answers)]).toEqual(['OK', 'v']);
  });

  it('and settings can be changed at any node while the leader changes', {
    tags: 'release',
  }, async () => {
    const change = async (node: ScenarioNode, key: number) => {
      const client = await node.connect();
      const answers = [
        await client.reply('ACL', 'SETUSER', 'bob', 'on', '>pw', `~${node.id}-${key}`, '+hset'),
        await client.reply('AUTH', 'bob', 'pw'),
        await node.command('CONFIG', 'SET', 'maxkeys', String(1000 + key)),
      ];
      return answers.map(textOf);
    };
    const rounds = Array.from({ length: 8 }, (_, key) => key);
    const changes = cluster.nodes.map(async (node) => {
      const answers: string[] = [];
      for (const key of rounds) answers.push(...(await change(node, key)));
      return answers;
    });
    const [next] = cluster.followers;
    await cluster.changeLeader(next);
    expect([...new Set((await Promise.all(changes)).flat())]).toEqual(['OK']);
    const bob = String(await next!.command('ACL', 'GETUSER', 'bob'));
    for (const node of cluster.nodes)
      for (const key of rounds) expect(bob).toContain(`~${node.id}-${key}`);
  });

  it('are the same on all nodes, also after a restart and from a snapshot', async () => {
    await setUser('bob', 'on', '>pw', '~a*', '%R~b', '&c', '+@read', '(~z', '+set)');
    await setUser('eve', 'on', '>pw', '+@all');
    expect(await cluster.leader.command('ACL', 'DELUSER', 'eve')).toBe(1);
    await cluster.equalDigest();
    const list = () => Promise.all(cluster.nodes.map((node) => node.command('ACL', 'LIST')));
    const [first, ...others] = await list();
    expect(String(first)).toContain('user bob on sanitize-payload #');
    expect(others).toEqual([first, first]);
    const [behind] = cluster.followers;
    behind!.crash();
    const leader = await cluster.leader.connect();
    for (let at = 0; at < 64; at++) await leader.call('SET', `k${at}`, 'x'.repeat(4096));
    behind!.wipe();
    for (const node of cluster.nodes) node.crash();
    for (const node of cluster.nodes) await node.start();
    await cluster.ready();
    await cluster.equalDigest();
    expect(await list()).toEqual([first, first, first]);
    for (const node of cluster.nodes) await logIn(node, 'bob');
  });

  it.each(['redirect', 'forward'])(
    'without rights can do nothing on any node, nor in transactions: %s',
    { tags: 'release' },
    async (mode) => {
      for (const node of cluster.nodes) {
        await node.command('CONFIG', 'SET', 'follower-writes', mode);
      }
      await setUser('nobody', 'on', '>pw');
      await setUser('queuer', 'on', '>pw', '+multi', '+exec', '+discard');
      const commands = await everyCommand();
      expect(commands.length).toBeGreaterThan(150);
      for (const node of cluster.nodes) {
        const before = await node.command('DEBUG', 'DIGEST');
        const sent = [...commands, ['tgcache', 'once', '1', '1', 'set', 'k', 'v']];
        expect(await refusedAll(await logIn(node, 'nobody'), sent), node.id).toEqual([]);
        const queuer = await logIn(node, 'queuer');
        for (const words of commands) {
          if (['multi', 'exec', 'discard'].includes(words[0]!)) continue;
          expect(await queuer.reply('MULTI')).toBe('OK');
          expect(textOf(await queuer.reply(...words)), words.join(' ')).toMatch(/^NOPERM /);
          expect(textOf(await queuer.reply('EXEC'))).toMatch(/^EXECABORT /);
        }
        expect(await node.command('DEBUG', 'DIGEST')).toBe(before);
      }
    },
  );

  it('without permissions cannot run commands while leaders change', async () => {
    await setUser('nobody', 'on', '>pw');
    await setUser('reader', 'on', '>pw', '~own*', '+@read', '+@connection', '+client|tracking');
    await cluster.leader.command('SET', 'secret', 'x');
    const letThrough: string[] = [];
    let [tries, running] = [0, true];
    const attack = async (name: string, node: ScenarioNode, client: Client, words: string[]) => {
      while (running) {
        const text = textOf(await client.reply(...words).catch((error: Error) => error));
        tries++;
        await pass(5);
        if (text.startsWith('NOPERM ')) continue;
        const lost = /^(LOADING|the connection)/.test(text);
        if (!lost) letThrough.push(`${node.id} ${name} ${words.join(' ')}: ${text}`);
        client.close();
        // Before the node has read its log it knows no users, and a client is the default one.
        client = await waitFor('a log-in', async () => {
          const next = await node.connect();
          return (await next.reply('AUTH', name, 'pw')) === 'OK' ? next : null;
        });
      }
    };
    const sent: [string, string[]][] = [
      ['nobody', ['SET', 'k', 'v']],
      ['nobody', ['GET', 'secret']],
      ['reader', ['GET', 'secret']],
      ['reader', ['SET', 'own1', 'v']],
    ];
    // All are logged in before the first leader is killed.
    const places = cluster.nodes.flatMap((node) =>
      sent.map(([name, words]) => ({ node, name, words })),
    );
    const loggedIn = await Promise.all(places.map(({ node, name }) => logIn(node, name)));
    const attempts = places.map(({ node, name, words }, at) =>
      attack(name, node, loggedIn[at]!, words),
    );
    for (let round = 0; round < byTier({ quick: 1, usual: 3 }); round++) {
      const leader = cluster.leader;
      const before = tries;
      leader.crash();
      await cluster.ready();
      await leader.start();
      await cluster.ready();
      await until(() => tries > before + 100);
      await cluster.changeLeader();
    }
    running = false;
    await Promise.all(attempts);
    expect(letThrough).toEqual([]);
    const leader = cluster.leader;
    expect(await leader.command('EXISTS', 'k', 'own1')).toBe(0);
  });

  it('are in the ACL log of their node if a script exceeds their permissions', async () => {
    await setUser('bob', 'on', '>pw', '~*', '+eval', '+eval_ro', '+set');
    const leader = cluster.leader;
    const denied = async (node: ScenarioNode) => {
      const entries = (await node.command('ACL', 'LOG')) as string[][];
      return entries.map((entry) => `${entry[5]} ${entry[7]} ${entry[9]}`);
    };
    for (const node of cluster.nodes) {
      const bob = await logIn(node, 'bob');
      const script = "redis.pcall('SET', KEYS[1], 1) return redis.call('DEL', KEYS[1])";
      const refused = /can't run this command or subcommand/;
      expect(textOf(await bob.reply('EVAL', script, '1', node.id)), node.id).toMatch(refused);
      const asking = "return redis.call('GET', KEYS[1])";
      expect(textOf(await bob.reply('EVAL_RO', asking, '1', node.id)), node.id).toMatch(refused);
    }
    await cluster.equalDigest();
    for (const node of cluster.nodes) {
      expect(await denied(node), `${node.id}, ${leader.id} leads`).toEqual([
        'lua get bob',
        'lua del bob',
      ]);
    }
  });

  it('lose revoked permissions on all nodes once the change is acknowledged', async () => {
    await cluster.leader.command('SET', 'secret', 'x');
    for (let round = 0; round < byTier({ usual: 4, full: 8 }); round++) {
      await setUser('bob', 'on', '>pw', '~*', '+set', '+get');
      const bobs = await Promise.all(cluster.nodes.map((node) => logIn(node, 'bob')));
      const leader = cluster.leader;
      expect(await leader.command('ACL', 'SETUSER', 'bob', '-@all')).toBe('OK');
      if (round % 4 < 2) await cluster.changeLeader();
      const words = round % 2 === 0 ? ['SET', 'k', 'v'] : ['GET', 'secret'];
      const answers = await Promise.all(bobs.map((bob) => bob.reply(...words)));
      for (const answer of answers) expect(textOf(answer)).toMatch(/^NOPERM /);
      expect(await cluster.leader.command('GET', 'k')).toBeNull();
    }
  });
});
