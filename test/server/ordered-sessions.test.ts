/** In an ordered session, a write is never executed after one with a higher number. */
import { beforeEach, describe, expect, it } from 'vitest';
import { Level } from '../../src/levels.js';
import { type ScenarioNode, startNode } from '../harness/scenario/index.js';
import { startMixed } from '../harness/scenario/situations.js';

describe('an ordered session', () => {
  let node: ScenarioNode;
  let session: string;

  beforeEach(async () => {
    node = await startNode();
    session = String(await node.command('TGCACHE', 'SESSION', 'ordered'));
  });

  /** Pushes the attempt's number, and returns the list's length or the error's code. */
  const push = (number: string) =>
    node
      .command('TGCACHE', 'ONCE', session, number, 'RPUSH', 'list', Number.parseInt(number, 10))
      .catch(({ message }) => message.split(' ')[0]);
  const pushed = async () => String(await node.command('LRANGE', 'list', 0, -1));

  it('refuses a write until the outstanding ones before it have their replies', async () => {
    expect([await push('3:1'), await push('2:1')]).toEqual(['SESSIONGAP', 'SESSIONGAP']);
    expect([await push('1'), await push('3:1')]).toEqual([1, 'SESSIONGAP']);
    expect([await push('2:1'), await push('3:1'), await push('2:1')]).toEqual([2, 3, 2]);
    expect(await pushed()).toBe('1,2,3');
  });

  it('never executes a number that the client has moved past', async () => {
    expect([await push('2'), await push('1')]).toEqual([1, 'SESSIONPAST']);
    expect([await push('6:3:3'), await push('3')]).toEqual(['SESSIONGAP', 2]);
    expect([await push('6:3:3'), await push('4:3'), await push('5')]).toEqual([
      3,
      'SESSIONPAST',
      'SESSIONPAST',
    ]);
    expect(await pushed()).toBe('2,3,6');
  });

  it('stays ordered after a restart from a snapshot', async () => {
    await push('2');
    await node.command('SAVE');
    await node.stop();
    await node.start();
    expect([await push('1'), await push('4:3'), await push('2')]).toEqual([
      'SESSIONPAST',
      'SESSIONGAP',
      1,
    ]);
  });

  it("doesn't let the write after a rejected one overtake an earlier one", async () => {
    const client = await node.connect();
    const once = (number: string, ...words: string[]) =>
      client.call('TGCACHE', 'ONCE', session, number, ...words);
    await expect(once('2:1', 'INCR')).rejects.toThrow(/^ERR wrong number/);
    await expect(once('3:1', 'INCR', 'n')).rejects.toThrow(/^SESSIONGAP /);
    expect(await once('1', 'INCR', 'n')).toBe(1);
    await expect(once('2:1', 'INCR')).rejects.toThrow(/^ERR wrong number/);
    expect(await once('3:1', 'INCR', 'n')).toBe(2);
  });

  it('rejects invalid arguments and blocking commands', async () => {
    for (const words of [['SORTED'], ['ORDERED', 'ORDERED'], ['~secret']]) {
      await expect(node.command('TGCACHE', 'SESSION', ...words)).rejects.toThrow(
        'ERR syntax error',
      );
    }
    for (const number of ['4:1:', '4:1:4', '4:1:-1', '4:1:x', '4:1:2:3']) {
      const call = node.command('TGCACHE', 'ONCE', session, number, 'INCR', 'n');
      await expect(call).rejects.toThrow(/^ERR in number:oldest:previous/);
    }
    const pop = node.command('TGCACHE', 'ONCE', session, 1, 'BLPOP', 'list', 1);
    await expect(pop).rejects.toThrow('ERR a blocking command needs a session');
  });
});

it('an ordered session needs a level that all nodes know', async () => {
  const cluster = await startMixed(Level.orderedSessions - 1);
  for (const each of [cluster.leader, cluster.node('n2')]) {
    const client = await each.connect();
    await client.call('TGCACHE', 'FORWARD');
    await expect(client.call('TGCACHE', 'SESSION', 'ORDERED')).rejects.toThrow('older version');
  }
});
