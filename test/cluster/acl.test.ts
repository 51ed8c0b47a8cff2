/** Users on every node: replicated, and enforced wherever a client comes, also in elections. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { full, howMany } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';
import { type Answer, PlainClient } from '../system/plain-client.js';

let cluster: TestCluster;
const clients: PlainClient[] = [];
beforeAll(async () => {
  cluster = await TestCluster.start({
    set: ['follower-writes=forward', 'snapshot-threshold-bytes=64kb'],
  });
});
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  const leader = await cluster.ready();
  await cluster.command(leader, 'FLUSHALL');
  for (const name of (await cluster.command(leader, 'ACL', 'USERS')) as string[]) {
    if (name !== 'default') await cluster.command(leader, 'ACL', 'DELUSER', name);
  }
  await cluster.equalDigest();
  for (const id of cluster.ids) await cluster.command(id, 'ACL', 'LOG', 'RESET');
});
afterAll(() => cluster?.destroy());

function clientAt(id: string): PlainClient {
  const client = new PlainClient([cluster.port(id)], cluster.port(id));
  clients.push(client);
  return client;
}

async function logIn(id: string, name: string): Promise<PlainClient> {
  const client = clientAt(id);
  expect(await client.command('AUTH', name, 'pw'), id).toBe('OK');
  return client;
}

/** On the leader, and applied on all nodes. */
async function setUser(...rules: string[]): Promise<void> {
  const leader = await cluster.leader();
  expect(await cluster.command(leader, 'ACL', 'SETUSER', ...rules)).toBe('OK');
  await cluster.equalDigest();
}

/** Every command and sub-command with as many arguments as it must have. */
async function everyCommand(): Promise<string[][]> {
  const names = (await cluster.command('n1', 'COMMAND', 'LIST')) as string[];
  const infos = (await cluster.command('n1', 'COMMAND', 'INFO', ...names)) as unknown[][];
  const containers = new Set(names.filter((name) => name.includes('|')).map(firstWord));
  // The last one needs the right to the command behind it.
  const free = ['auth', 'hello', 'quit', 'reset', 'tgcache|once'];
  return names.flatMap((name, at) => {
    const words = name.split('|');
    if (free.includes(name) || (containers.has(name) && words.length === 1)) return [];
    while (words.length < Math.abs(Number(infos[at]![1]))) words.push('1');
    return [words];
  });
}

const firstWord = (name: string) => name.split('|')[0]!;
const textOf = (answer: Answer) => (answer instanceof Error ? answer.message : String(answer));

/** What the user heard that is no refusal. */
async function refusedAll(client: PlainClient, commands: readonly string[][]): Promise<string[]> {
  const letThrough: string[] = [];
  for (const words of commands) {
    const text = textOf(await client.command(...words));
    if (!/^(EXECABORT .*: )?NOPERM /.test(text)) letThrough.push(`${words.join(' ')}: ${text}`);
  }
  return letThrough;
}

describe('users', () => {
  it('can log in and use new permissions at any node at once', async () => {
    const leader = await cluster.leader();
    const followers = await cluster.followers();
    await cluster.command(leader, 'SET', 'k', 'v');
    const admin = clientAt(leader);
    const answers: string[] = [];
    for (let round = 0; round < howMany(25, 200); round++) {
      const id = followers[round % 2]!;
      expect(await admin.command('ACL', 'SETUSER', `u${round}`, 'on', '>pw', '~*')).toBe('OK');
      const client = clientAt(id);
      answers.push(textOf(await client.command('AUTH', `u${round}`, 'pw')));
      await admin.command('ACL', 'SETUSER', `u${round}`, '+get');
      answers.push(textOf(await client.command('GET', 'k')));
    }
    expect([...new Set(answers)]).toEqual(['OK', 'v']);
  });

  it.runIf(full)('and settings can be changed at any node while the leader changes', async () => {
    const change = async (id: string, key: number) => {
      const client = clientAt(id);
      const answers = [
        await client.command('ACL', 'SETUSER', 'bob', 'on', '>pw', `~${id}-${key}`, '+hset'),
        await client.command('AUTH', 'bob', 'pw'),
        await clientAt(id).command('CONFIG', 'SET', 'maxkeys', String(1000 + key)),
      ];
      return answers.map(textOf);
    };
    const rounds = Array.from({ length: 8 }, (_, key) => key);
    const changes = cluster.ids.map(async (id) => {
      const answers: string[] = [];
      for (const key of rounds) answers.push(...(await change(id, key)));
      return answers;
    });
    const [next] = await cluster.followers();
    await cluster.changeLeader(next);
    expect([...new Set((await Promise.all(changes)).flat())]).toEqual(['OK']);
    const bob = String(await cluster.command(next!, 'ACL', 'GETUSER', 'bob'));
    for (const id of cluster.ids) for (const key of rounds) expect(bob).toContain(`~${id}-${key}`);
  });

  it.runIf(full)(
    'are the same on all nodes, also after a restart and from a snapshot',
    async () => {
      await setUser('bob', 'on', '>pw', '~a*', '%R~b', '&c', '+@read', '(~z', '+set)');
      await setUser('eve', 'on', '>pw', '+@all');
      expect(await cluster.command(await cluster.leader(), 'ACL', 'DELUSER', 'eve')).toBe(1);
      await cluster.equalDigest();
      const list = () => Promise.all(cluster.ids.map((id) => cluster.command(id, 'ACL', 'LIST')));
      const [first, ...others] = await list();
      expect(String(first)).toContain('user bob on sanitize-payload #');
      expect(others).toEqual([first, first]);
      const [behind] = await cluster.followers();
      await cluster.kill(behind!);
      const leader = clientAt(await cluster.leader());
      for (let at = 0; at < 64; at++) await leader.command('SET', `k${at}`, 'x'.repeat(4096));
      cluster.wipe(behind!);
      for (const id of cluster.ids) await cluster.kill(id);
      for (const id of cluster.ids) cluster.restart(id);
      await cluster.ready();
      await cluster.equalDigest();
      expect(await list()).toEqual([first, first, first]);
      for (const id of cluster.ids) await logIn(id, 'bob');
    },
  );

  it.runIf(full).each(['redirect', 'forward'])(
    'without rights can do nothing on any node, nor in transactions: %s',
    async (mode) => {
      for (const id of cluster.ids) {
        await cluster.command(id, 'CONFIG', 'SET', 'follower-writes', mode);
      }
      await setUser('nobody', 'on', '>pw');
      await setUser('queuer', 'on', '>pw', '+multi', '+exec', '+discard');
      const commands = await everyCommand();
      expect(commands.length).toBeGreaterThan(150);
      for (const id of cluster.ids) {
        const before = await cluster.command(id, 'DEBUG', 'DIGEST');
        const sent = [...commands, ['tgcache', 'once', '1', '1', 'set', 'k', 'v']];
        expect(await refusedAll(await logIn(id, 'nobody'), sent), id).toEqual([]);
        const queuer = await logIn(id, 'queuer');
        for (const words of commands) {
          if (['multi', 'exec', 'discard'].includes(words[0]!)) continue;
          expect(await queuer.command('MULTI')).toBe('OK');
          expect(textOf(await queuer.command(...words)), words.join(' ')).toMatch(/^NOPERM /);
          expect(textOf(await queuer.command('EXEC'))).toMatch(/^EXECABORT /);
        }
        expect(await cluster.command(id, 'DEBUG', 'DIGEST')).toBe(before);
      }
    },
  );

  it.runIf(full)('without permissions cannot run commands while leaders change', async () => {
    await setUser('nobody', 'on', '>pw');
    await setUser('reader', 'on', '>pw', '~own*', '+@read', '+@connection', '+client|tracking');
    await cluster.command(await cluster.leader(), 'SET', 'secret', 'x');
    const letThrough: string[] = [];
    let [tries, running] = [0, true];
    const attack = async (name: string, id: string, client: PlainClient, words: string[]) => {
      while (running) {
        const text = textOf(await client.command(...words).catch((error: Error) => error));
        tries++;
        if (text.startsWith('NOPERM ')) continue;
        const lost = /^(LOADING|no answer|not connected|the connection|connect )/.test(text);
        if (!lost) letThrough.push(`${id} ${name} ${words.join(' ')}: ${text}`);
        client.close();
        // Before the node has read its log it knows no users, and a client is the default one.
        client = await waitFor('a log-in', async () => {
          const next = clientAt(id);
          return (await next.command('AUTH', name, 'pw')) === 'OK' ? next : null;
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
    const places = cluster.ids.flatMap((id) => sent.map(([name, words]) => ({ id, name, words })));
    const loggedIn = await Promise.all(places.map(({ id, name }) => logIn(id, name)));
    const attempts = places.map(({ id, name, words }, at) =>
      attack(name, id, loggedIn[at]!, words),
    );
    for (let round = 0; round < 3; round++) {
      const leader = await cluster.leader();
      const before = tries;
      await cluster.kill(leader);
      await cluster.leader();
      cluster.restart(leader);
      await cluster.ready();
      await waitFor('tries', () => tries > before + 200 || null);
      await cluster.changeLeader();
    }
    running = false;
    await Promise.all(attempts);
    expect(letThrough).toEqual([]);
    const leader = await cluster.leader();
    expect(await cluster.command(leader, 'EXISTS', 'k', 'own1')).toBe(0);
  });

  it('are in the ACL log of their node if a script exceeds their permissions', async () => {
    await setUser('bob', 'on', '>pw', '~*', '+eval', '+eval_ro', '+set');
    const leader = await cluster.leader();
    const denied = async (id: string) => {
      const entries = (await cluster.command(id, 'ACL', 'LOG')) as string[][];
      return entries.map((entry) => `${entry[5]} ${entry[7]} ${entry[9]}`);
    };
    for (const id of cluster.ids) {
      const bob = await logIn(id, 'bob');
      const script = "redis.pcall('SET', KEYS[1], 1) return redis.call('DEL', KEYS[1])";
      const refused = /can't run this command or subcommand/;
      expect(textOf(await bob.command('EVAL', script, '1', id)), id).toMatch(refused);
      const asking = "return redis.call('GET', KEYS[1])";
      expect(textOf(await bob.command('EVAL_RO', asking, '1', id)), id).toMatch(refused);
    }
    await cluster.equalDigest();
    for (const id of cluster.ids) {
      expect(await denied(id), `${id}, ${leader} leads`).toEqual(['lua get bob', 'lua del bob']);
    }
  });

  it('lose revoked permissions on all nodes once the change is acknowledged', async () => {
    await cluster.command(await cluster.leader(), 'SET', 'secret', 'x');
    for (let round = 0; round < howMany(4, 8); round++) {
      await setUser('bob', 'on', '>pw', '~*', '+set', '+get');
      const bobs = await Promise.all(cluster.ids.map((id) => logIn(id, 'bob')));
      const leader = await cluster.leader();
      expect(await cluster.command(leader, 'ACL', 'SETUSER', 'bob', '-@all')).toBe('OK');
      if (round % 4 < 2) await cluster.changeLeader();
      const words = round % 2 === 0 ? ['SET', 'k', 'v'] : ['GET', 'secret'];
      const answers = await Promise.all(bobs.map((bob) => bob.command(...words)));
      for (const answer of answers)
        expect(textOf(answer)).toMatch(/^(NOPERM|TRYAGAIN|CLUSTERDOWN) /);
      expect(await cluster.command(await cluster.leader(), 'GET', 'k')).toBeNull();
    }
  });
});
