/** A wait that has ended, for example by CLIENT KILL, takes nothing that is added afterwards. */

import { beforeEach, describe, expect, it } from 'vitest';
import { waitingLimits } from '../../../src/features/waiting/limits.js';
import { limits } from '../../../src/limits.js';
import {
  type Cluster,
  encode,
  now,
  pass,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt, cutOff } from '../../harness/scenario/situations.js';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await startCluster();
  await until(() => cluster.node('n2').group.isCurrent);
});

/** Lets a client wait until the leader knows of it, and connects another one to the same node. */
async function waitAt(name: string, command: string) {
  const node = cluster.node(name);
  const [worker, admin] = [await node.connect(), await node.connect()];
  worker.send(encode(...command.split(' ')));
  await pass(20);
  const { id, address } = blockedAt(node)[0]!;
  /** Sends the commands together, and checks the beginning of their replies. */
  const expectReplies = async (commands: readonly string[], replies: string) => {
    admin.send(commands.map((each) => encode(...each.split(' '))).join(''));
    expect(await admin.take(replies.length)).toBe(replies);
  };
  return { worker, admin, id, address, expectReplies };
}

const move = 'BLMOVE k taken LEFT LEFT 0';

describe.each(['n1', 'n2'])('at %s', (name) => {
  it('a killed client moves no later job, and reads no later entry', async () => {
    const mover = await waitAt(name, move);
    await mover.expectReplies([`CLIENT KILL ID ${mover.id}`, 'RPUSH k job'], ':1\r\n:1\r\n');
    await cluster.leader.command('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    const reader = await waitAt(name, 'XREADGROUP GROUP g w NOACK BLOCK 0 STREAMS s >');
    const commands = [`CLIENT KILL ${reader.address}`, 'XADD s 1-0 f v'];
    await reader.expectReplies(commands, '+OK\r\n$3\r\n1-0\r\n');
    await pass(20);
    expect(await cluster.leader.command('LLEN', 'k')).toBe(1);
    const read = await cluster.leader.command(...'XREADGROUP GROUP g w STREAMS s >'.split(' '));
    expect(read).toEqual([['s', [['1-0', ['f', 'v']]]]]);
  });

  it('an unblocked client gets no later job', async () => {
    const { worker, id, expectReplies } = await waitAt(name, 'BLPOP k 60');
    await expectReplies([`CLIENT UNBLOCK ${id}`, 'RPUSH k job'], ':1\r\n:1\r\n');
    expect(await worker.take(5)).toBe('*-1\r\n');
    expect(await cluster.leader.command('LLEN', 'k')).toBe(1);
  });
});

describe('CLIENT KILL of a client that waits', () => {
  it('replies before it closes its own connection', async () => {
    const { admin, expectReplies } = await waitAt('n2', move);
    await expectReplies(['CLIENT KILL TYPE normal SKIPME no'], ':2\r\n');
    await until(() => admin.closed);
  });

  it('has its place in the reply of a transaction', async () => {
    const { id, expectReplies } = await waitAt('n2', move);
    const commands = ['MULTI', `CLIENT KILL ID ${id}`, 'SET a b', 'EXEC', 'PING'];
    await expectReplies(commands, '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n+OK\r\n+PONG\r\n');
  });

  it('replies also if the leader does not answer', async () => {
    const { id, expectReplies } = await waitAt('n2', move);
    cluster.isolate(cluster.node('n2'));
    const sinceMs = now();
    await expectReplies([`CLIENT KILL ID ${id}`], ':1\r\n');
    expect(now() - sinceMs).toBeLessThan(limits.waitMsMax + 20);
  });
});

describe('a client that another node closes for HTTP', () => {
  const close = async (id: number) =>
    (await cluster.node('n3').http('DELETE', `/v1/clients/n2/${id}`)).status;

  it('moves no later job, although its node reaches the leader late', async () => {
    const { id } = await waitAt('n2', move);
    cluster.links.cut('n2', 'n1');
    const healed = pass(200).then(() => cluster.heal());
    expect(await close(id)).toBe(204);
    await cluster.leader.command('RPUSH', 'k', 'job');
    await healed;
    await pass(500);
    expect(await cluster.leader.command('LLEN', 'k')).toBe(1);
  });

  it('is reported as closed also if the leader does not answer', async () => {
    const { id } = await waitAt('n2', move);
    cluster.cut(cluster.leader, cluster.node('n2'));
    expect(await close(id)).toBe(204);
  });
});

describe('after a short break between a node and the leader', () => {
  it('a client that has left meanwhile moves no later job', async () => {
    await waitAt('n2', move);
    const node = cluster.node('n2');
    cluster.isolate(node);
    blockedAt(node)[0]!.close();
    await pass(waitingLimits.endedWaitMsMax + 500);
    cluster.heal();
    await pass(2000);
    await cluster.leader.command('RPUSH', 'k', 'job');
    expect(await cluster.leader.command('LLEN', 'k')).toBe(1);
  });

  it('a client that has closed its side after its time-out moves no job', async () => {
    const node = cluster.node('n2');
    await cluster.leader.command('RPUSH', 'k', 'job');
    await cutOff(cluster, node);
    const { worker } = await waitAt('n2', 'BLMOVE k taken LEFT LEFT 0.1');
    await pass(500);
    blockedAt(node)[0]!.inputEnded();
    cluster.heal();
    expect(await worker.rest()).toBe('');
    await pass(2000);
    expect(await cluster.leader.command('LLEN', 'k')).toBe(1);
  });

  it('a numbered wait that was served meanwhile does not hold up its queue', async () => {
    const { leader } = cluster;
    const node = cluster.node('n2');
    const session = await leader.command('TGCACHE', 'SESSION');
    await pass(200);
    const { worker } = await waitAt('n2', `TGCACHE ONCE ${session} 1 BLPOP k 0`);
    cluster.isolate(node);
    await leader.command('RPUSH', 'k', 'first');
    await until(() => node.group.leader() === null);
    // The node reports the wait again before it has applied the answer.
    node.disk.hold();
    cluster.heal();
    await pass(300);
    node.disk.release();
    await worker.until(() => worker.received.includes('first'));
    await leader.command('ACL', 'SETUSER', 'other');
    await leader.command('RPUSH', 'k', 'second');
    const sinceMs = now();
    expect(await leader.command('BLPOP', 'k', 5)).toEqual(['k', 'second']);
    expect(now() - sinceMs).toBeLessThan(1000);
  });
});
