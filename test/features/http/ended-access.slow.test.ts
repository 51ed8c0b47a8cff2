/**
 * Each way to end a user's access against each way in, at every node: what was begun before, and
 * who logs in again as soon as the change is answered. One follower is paused meanwhile.
 */

import type http from 'node:http';
import { beforeAll, expect, it } from 'vitest';
import type { Jobs } from '../../../src/features/inspection/shapes/jobs.js';
import { type Cluster, type Sent, startCluster, waitFor } from '../../harness/scenario/index.js';
import { getJson, responseTo } from './requests.js';

type Credential = 'password' | 'token' | 'cookie';
const credentials: readonly Credential[] = ['password', 'token', 'cookie'];

interface Person {
  readonly name: string;
  readonly tokenId: string;
  readonly headers: Readonly<Record<Credential, http.OutgoingHttpHeaders>>;
}

/** Something that somebody does, and by what he was let in. */
interface Way {
  readonly name: string;
  readonly by: Credential | 'connection';
  /** Still allowed. */
  readonly isIn: () => Promise<boolean>;
}

let cluster: Cluster;
const ids = ['n1', 'n2', 'n3'];
/** So many that a job on them is not done before its node stands still. */
const jobKeys = 2000;
const makeKeys = `for at = 1, ${jobKeys} do redis.call('SET', ARGV[1] .. at, 'v') end`;

const admin = async (...words: string[]) => String(await cluster.leader.command(...words));

/** Sends a request on a connection of its own. */
function send(id: string, method: string, path: string, options: Sent = {}) {
  const node = cluster.node(id);
  return node.http(method, path, { ...options, agent: node.newAgent() });
}

/** Through a proxy: who comes from this machine needs no password. */
const fromElsewhere = { 'x-forwarded-for': '192.0.2.1' };

async function newPerson(name: string): Promise<Person> {
  await admin('ACL', 'SETUSER', name, 'on', '>pw', '~*', '&*', '+@all');
  const token = await admin('TGCACHE', 'TOKEN', 'CREATE', name);
  const body = JSON.stringify({ user: name, password: 'pw' });
  const login = await send('n1', 'POST', '/v1/login', { body });
  const basic = Buffer.from(`${name}:pw`).toString('base64');
  const headers = {
    password: { authorization: `Basic ${basic}` },
    token: { authorization: `Bearer ${token}`, ...fromElsewhere },
    cookie: { cookie: login.headers['set-cookie']![0]!.split(';')[0]!, ...fromElsewhere },
  };
  return { name, tokenId: token.split('_')[0]!, headers };
}

/** Logs in again each time that it is asked. */
function newcomers(id: string, { name, headers }: Person): readonly Way[] {
  const logIn = (...words: string[]) => {
    return async () => {
      const client = await cluster.node(id).connect();
      const [login] = await client.pipeline([words]);
      const isIn = !(login instanceof Error) && (await client.pipeline([['GET', 'k']]))[0] === 'v';
      client.close();
      return isIn;
    };
  };
  const ask = (method: string, path: string, by: Credential) => async () => {
    const request = () => send(id, method, path, { headers: headers[by] });
    // A node that learns of a deleted user closes its clients, and what they have sent gets 504.
    const first = await request();
    const { status, body } = first.status === 504 ? await request() : first;
    expect([200, 204, 401, 403], `${id} ${method} ${name}: ${body}`).toContain(status);
    return status < 300;
  };
  return [
    { name: 'AUTH', by: 'password', isIn: logIn('AUTH', name, 'pw') },
    { name: 'HELLO', by: 'password', isIn: logIn('HELLO', '2', 'AUTH', name, 'pw') },
    ...credentials.flatMap((by) => [
      { name: 'a read', by, isIn: ask('GET', '/v1/keys/k', by) },
      { name: 'a write', by, isIn: ask('PUT', `/v1/keys/${name}`, by) },
      { name: 'a look at the cluster', by, isIn: ask('GET', '/v1/cluster', by) },
    ]),
  ];
}

async function stream(id: string, path: string, headers: http.OutgoingHttpHeaders) {
  let isOpen = true;
  const response = await responseTo(cluster.node(id), path, headers);
  expect(response.statusCode).toBe(200);
  // A stream may also end by a broken connection.
  response.on('error', () => {});
  response.resume().on('close', () => {
    isOpen = false;
  });
  return async () => isOpen;
}

async function startJob(id: string, prefix: string, headers: http.OutgoingHttpHeaders) {
  const body = JSON.stringify({ action: 'delete', match: `${prefix}:*` });
  const begun = await send(id, 'POST', '/v1/jobs', { headers, body });
  expect([begun.status, begun.body.toString()]).toEqual([201, expect.anything()]);
  const own = JSON.parse(begun.body.toString()).id;
  return async () => {
    const { jobs } = await getJson<Jobs>(cluster.node(id), '/v1/jobs');
    const { done, state } = jobs.find((each) => each.id === own)!;
    return done === jobKeys || ['counts', 'works', 'waits'].includes(state);
  };
}

/** Begins what goes on by itself. */
async function begin(id: string, { name, headers }: Person): Promise<Way[]> {
  const client = await cluster.node(id).connect();
  expect(await client.call('AUTH', name, 'pw')).toBe('OK');
  const isIn = async () => (await client.call('ACL', 'WHOAMI').catch(() => null)) === name;
  const ways: Way[] = [{ name: 'a connection', by: 'connection', isIn }];
  for (const by of credentials) {
    const [changes, messages] = ['/v1/changes?match=none', '/subscribe/news'].map((path) =>
      stream(id, path, headers[by]),
    );
    ways.push({ name: 'changes', by, isIn: await changes! });
    ways.push({ name: 'messages', by, isIn: await messages! });
  }
  return ways;
}

const nameOf = ({ name, by }: Way) => `${name} by ${by}`;

async function stillIn(ways: readonly Way[]): Promise<readonly string[]> {
  const answers = await Promise.all(ways.map(({ isIn }) => isIn()));
  return ways.filter((_, at) => answers[at]).map(nameOf);
}

interface Ending {
  readonly what: string;
  readonly end: (person: Person) => Promise<unknown>;
  /** What counts no more; all else goes on. */
  readonly ends: readonly Way['by'][];
  /** Who begins a job; a node has no more than four of them. */
  readonly job?: Credential;
}

const endings: readonly Ending[] = [
  {
    what: 'a new password',
    end: ({ name }) => admin('ACL', 'SETUSER', name, 'resetpass', '>new'),
    ends: ['password', 'cookie'],
    job: 'password',
  },
  {
    what: 'off',
    end: ({ name }) => admin('ACL', 'SETUSER', name, 'off'),
    ends: credentials,
    job: 'password',
  },
  {
    what: 'DELUSER',
    end: ({ name }) => admin('ACL', 'DELUSER', name),
    ends: [...credentials, 'connection'],
  },
  {
    what: 'rights taken away',
    end: ({ name }) => admin('ACL', 'SETUSER', name, 'resetkeys', 'resetchannels', '-@all'),
    ends: [...credentials, 'connection'],
  },
  {
    what: 'a revoked token',
    end: ({ tokenId }) => admin('TGCACHE', 'TOKEN', 'REVOKE', tokenId),
    ends: ['token'],
    job: 'token',
  },
  {
    what: 'a logout',
    end: async ({ headers }) => {
      const leader = cluster.leader.id;
      const { status } = await send(leader, 'POST', '/v1/logout', {
        headers: headers.cookie,
      });
      expect(status).toBe(204);
    },
    ends: ['cookie'],
    job: 'cookie',
  },
];

/** What becomes of one person, by the ids of the nodes. */
interface Story extends Ending {
  readonly person: Person;
  readonly logins: ReadonlyMap<string, readonly Way[]>;
  readonly begun: ReadonlyMap<string, Way[]>;
  /** Who got in as soon as the change was answered, or the node went on. */
  readonly gotIn: Map<string, readonly string[]>;
}

async function atEachNode<T>(make: (id: string) => Promise<T> | T): Promise<Map<string, T>> {
  const made = await Promise.all(ids.map(make));
  return new Map(ids.map((id, at) => [id, made[at]!]));
}

const nameFor = ({ what }: Ending) => what.replaceAll(' ', '-');

async function beginStory(ending: Ending): Promise<Story> {
  const person = await newPerson(nameFor(ending));
  const logins = await atEachNode((id) => newcomers(id, person));
  const begun = await atEachNode((id) => begin(id, person));
  return { ...ending, person, logins, begun, gotIn: new Map() };
}

async function beginJob({ person, begun, job: by }: Story, id: string): Promise<void> {
  if (by === undefined) return;
  const isIn = await startJob(id, person.name, person.headers[by]);
  begun.get(id)!.push({ name: 'a job', by, isIn });
}

let stories: readonly Story[];
beforeAll(async () => {
  cluster = await startCluster();
  await admin('SET', 'k', 'v');
  for (const ending of endings) await admin('EVAL', makeKeys, '0', `${nameFor(ending)}:`);
  stories = await Promise.all(endings.map(beginStory));
  const [paused, awake] = ['n2', ['n1', 'n3']];
  const comeTo = async ({ logins, gotIn }: Story, id: string) => {
    gotIn.set(id, await stillIn(logins.get(id)!));
  };
  await Promise.all(stories.map((story) => beginJob(story, paused)));
  cluster.node(paused).pause();
  await Promise.all(
    stories.map(async (story) => {
      await story.end(story.person);
      for (const id of awake) await comeTo(story, id);
    }),
  );
  cluster.node(paused).resume();
  await Promise.all(stories.map((story) => comeTo(story, paused)));
});

it.each(endings)('$what ends $ends', async ({ what, ends }) => {
  const { logins, begun, gotIn } = stories.find((story) => story.what === what)!;
  const allowed = (ways: readonly Way[]) => ways.filter(({ by }) => !ends.includes(by)).map(nameOf);
  for (const id of ids) {
    expect(gotIn.get(id), id).toEqual(allowed(logins.get(id)!));
    const stays = allowed(begun.get(id)!);
    const left = await waitFor(`the end of what was begun at ${id}`, async () => {
      const now = await stillIn(begun.get(id)!);
      if (now.length > stays.length) throw new Error(`goes on: ${now}`);
      return now;
    });
    expect(left, id).toEqual(stays);
  }
});
