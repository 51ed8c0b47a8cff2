/** Users at a node that does not lead: while they change elsewhere, after a start, or cut off. */

import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import {
  clientsOf,
  cutOff,
  missing,
  parkedAt,
  restartLoading,
} from '../../harness/scenario/situations.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let cluster: Cluster;
/** The follower with the clients. */
let node: ScenarioNode;
let leader: ScenarioNode;

async function start(): Promise<void> {
  cluster = await startCluster();
  [leader, node] = [cluster.leader, cluster.node('n3')];
  await until(() => node.parts.sharedSettings.settingsKnown === 'current');
}

const open = () => node.pipe();
const atLeader = (line: string) => leader.command(...line.split(' '));
/** Changes a user while the follower hears nothing. */
const changeUnseen = (line: string) => missing(cluster, node, () => atLeader(line));
const hasEnded = (pipe: RespPipe, line = 'PING') =>
  ask(pipe, line).then(
    () => false,
    () => true,
  );

const wrong = '-WRONGPASS invalid username-password pair or user is disabled.';
const noAuth = '-NOAUTH Authentication required.';
const noEcho = "-NOPERM User bob has no permissions to run the 'echo' command";

describe('a follower', () => {
  beforeEach(start);

  it('changes and deletes users as the log is applied', async () => {
    const bob = await logIn(node, 'bob', '+ping');
    await atLeader('ACL SETUSER bob reset on nopass +echo');
    await cluster.ready();
    expect(await ask(bob, 'ECHO x', 'PING')).toEqual([
      'x',
      "-NOPERM User bob has no permissions to run the 'ping' command",
    ]);
    await atLeader('ACL DELUSER bob');
    await cluster.ready();
    expect(await hasEnded(bob)).toBe(true);
  });

  it('checks once whether a user has changed, for a login and for a command', async () => {
    const bob = await logIn(node, 'bob', '+ping');
    const [first, eve] = [await open(), await open()];
    // The node also confirms that new connections need no login.
    await pass(100);
    const catchUp = vi.spyOn(node.group, 'catchUp');
    await changeUnseen('ACL SETUSER eve on nopass +ping +multi +exec');
    expect(await ask(first, 'AUTH eve pw', 'PING')).toEqual(['+OK', '+PONG']);
    await changeUnseen('ACL SETUSER eve -ping +echo');
    expect(await ask(eve, 'HELLO 2 AUTH eve pw', 'MULTI', 'ECHO x', 'EXEC')).toEqual([
      expect.stringContaining('[server redis'),
      '+OK',
      '+QUEUED',
      '[x]',
    ]);
    expect(catchUp).toHaveBeenCalledTimes(2);
    expect(await ask(bob, 'ECHO x', 'AUTH bob no', 'PING')).toEqual([noEcho, wrong, '+PONG']);
    expect(catchUp).toHaveBeenCalledTimes(4);
    const [log] = await ask(await open(), 'ACL LOG');
    expect(log!.match(/count :1/g)).toHaveLength(2);
  });

  it('that lags behind accepts no login with an old password or without one', async () => {
    const admin = await leader.pipe();
    const change = (rules: string) => () => ask(admin, `ACL SETUSER default ${rules}`);
    await change('>old')();
    await cluster.ready();
    const [client, other] = [await open(), await open()];
    await missing(cluster, node, change('resetpass >new'));
    expect(await ask(client, 'AUTH old', 'AUTH new')).toEqual([wrong, '+OK']);
    await change('nopass')();
    await missing(cluster, node, change('>new'));
    expect(await ask(other, 'CONFIG GET requirepass')).toEqual([noAuth]);
  });
});

describe('a node without a leader', () => {
  beforeEach(start);

  it('uses the users that it knows', async () => {
    const bob = await logIn(node, 'bob', '+ping');
    await cutOff(cluster, node);
    const catchUp = vi.spyOn(node.group, 'catchUp');
    expect(await ask(bob, 'AUTH bob pw', 'ECHO x')).toEqual(['+OK', noEcho]);
    // The node has tried to confirm the users for the first command, and does not try again.
    expect(catchUp).toHaveBeenCalledTimes(1);
    expect(await ask(bob, 'AUTH bob no')).toEqual([wrong]);
  });

  it('accepts logins, and checks them again when there is a leader', async () => {
    await node.command('ACL', 'SETUSER', 'bob', 'on', '>old', '+@all');
    const [bob, eve] = [await open(), await open()];
    await cutOff(cluster, node);
    await atLeader('ACL SETUSER bob resetpass >new');
    expect(await ask(bob, 'AUTH bob old', 'ACL WHOAMI')).toEqual(['+OK', 'bob']);
    expect(await ask(eve, 'AUTH bob wrong')).toEqual([wrong]);
    const client = clientsOf(node).find(({ user }) => user.name === 'bob')!;
    cluster.heal();
    await until(() => client.closed);
  });

  it('runs no transaction whose rights were revoked while EXEC waited', async () => {
    const bob = await logIn(node, 'bob', '~* +@all');
    await cutOff(cluster, node);
    const waiting = ask(bob, 'MULTI', 'SET a 1', 'EXEC');
    await until(() => parkedAt(node).length === 1);
    await atLeader('ACL SETUSER bob -@all +exec');
    cluster.heal();
    expect((await waiting).at(-1)).toMatch(/^-TRYAGAIN users are being changed/);
    expect(await atLeader('EXISTS a')).toBe(0);
  });

  it('closes the connections of a user that was deleted, including those that wait', async () => {
    const idle = await logIn(node, 'bob', '+@all ~* &*');
    const [admin, listening, parked] = [await open(), await open(), await open()];
    await ask(listening, 'AUTH bob pw', 'SUBSCRIBE c');
    await ask(parked, 'AUTH bob pw');
    await cutOff(cluster, node);
    const waiting = hasEnded(parked, 'SET a 1');
    await until(() => parkedAt(node).length === 1);
    await atLeader('ACL DELUSER bob');
    cluster.heal();
    await cluster.ready();
    const ended = [await hasEnded(idle), await hasEnded(listening), await waiting];
    expect(ended).toEqual([true, true, true]);
    expect(await ask(admin, 'EXISTS a', 'PING')).toEqual([':0', '+PONG']);
  });
});

describe('a node that has not read its log yet', () => {
  const loading = '-LOADING tgcache is loading the dataset in memory';

  beforeEach(async () => {
    node = await startNode();
  });

  it('denies commands that need a right', async () => {
    await node.command('ACL', 'SETUSER', 'default', 'resetpass');
    await restartLoading(node);
    const client = await open();
    const commands = ['PING', 'CONFIG SET timeout 5', 'DEBUG DIGEST', 'SHUTDOWN', 'AUTH bob pw'];
    expect(await ask(client, ...commands)).toEqual(commands.map(() => loading));
    node.disk.release();
    await until(() => node.parts.sharedSettings.settingsKnown === 'current');
    expect(await ask(client, 'PING')).toEqual([noAuth]);
  });

  it('lets logins and commands wait', async () => {
    await logIn(node, 'bob', '~* +@all');
    await restartLoading(node);
    const clients = await Promise.all([open(), open()]);
    const answers = [ask(clients[0]!, 'AUTH bob pw', 'GET a'), ask(clients[1]!, 'SET a 1')];
    await until(() => parkedAt(node).length === 2);
    node.disk.release();
    expect(await Promise.all(answers)).toEqual([['+OK', expect.stringMatching(/^1?$/)], ['+OK']]);
  });

  it('lets subscribers wait, however long that takes', { tags: 'release' }, async () => {
    await restartLoading(node);
    const subscribed = ask(await open(), 'SUBSCRIBE news');
    // Other commands are refused after a while.
    expect(await ask(await open(), 'GET a')).toEqual([loading]);
    await pass(60_000);
    node.disk.release();
    expect(await subscribed).toEqual(['[subscribe news :1]']);
  });
});

describe('a node that has not heard a leader since its start', () => {
  beforeEach(start);

  async function restartIsolated(): Promise<void> {
    node.crash();
    cluster.isolate(node);
    await node.start();
    await until(() => node.parts.sharedSettings.settingsKnown === 'recovered');
  }

  it('waits for users that it has not received yet', async () => {
    await restartIsolated();
    await atLeader('ACL SETUSER bob on >pw ~* +@all');
    const answers = ask(await open(), 'AUTH bob pw', 'ACL WHOAMI');
    await until(() => parkedAt(node).length === 1);
    cluster.heal();
    expect(await answers).toEqual(['+OK', 'bob']);
    // The disk learns with the next entry that this one was committed.
    await node.command('SET', 'k', 'v');
    await pass(1000);
    await restartIsolated();
    // No login is called wrong, because its password may have changed meanwhile.
    for (const login of ['AUTH eve pw', 'AUTH bob newer']) {
      const [refused] = await ask(await open(), login);
      expect(refused).toMatch(/^-CLUSTERDOWN /);
    }
    expect(await ask(await open(), 'AUTH bob pw')).toEqual(['+OK']);
  });

  it('demands a login from the connections that it has accepted meanwhile', async () => {
    await restartIsolated();
    await atLeader('ACL SETUSER default resetpass');
    const client = await open();
    expect(await ask(client, 'PING')).toEqual(['+PONG']);
    cluster.heal();
    await cluster.ready();
    expect(await ask(client, 'PING')).toEqual([noAuth]);
  });
});

it('a client that sets the first password stays, although it is confirmed again', async () => {
  const single = await startNode();
  const { confirmations } = single.server.acl;
  let endConfirmation!: (isSure: boolean) => void;
  const late = new Promise<boolean>((resolve) => {
    endConfirmation = resolve;
  });
  const asked = vi.spyOn(confirmations, 'ask').mockReturnValueOnce(late);
  const operator = await single.connect();
  await until(() => asked.mock.calls.length > 0);
  await operator.call('CONFIG', 'SET', 'requirepass', 'secret');
  endConfirmation(true);
  await pass(100);
  expect(await operator.call('PING')).toBe('PONG');
  await expect(single.command('PING')).rejects.toThrow('NOAUTH');
});
