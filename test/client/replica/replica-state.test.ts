/**
 * What a replica promises, when answers overlap, come in pieces, or the feed has to begin again.
 */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Replica, type ReplicaOptions } from '../../../src/client/replica/replica.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { ScriptedCluster } from '../scripted-cluster.js';

let cluster: ScriptedCluster;
let copies: Replica<unknown>[];

beforeEach(() => {
  cluster = new ScriptedCluster();
  copies = [];
});
afterEach(async () => {
  for (const copy of copies) await copy.close();
});

function made(options: ReplicaOptions<unknown> = {}): Replica<unknown> {
  const copy = new Replica<unknown>(cluster.driver, { prefix: 'n:', ...options });
  copies.push(copy);
  return copy;
}

/** Each change as it is told: key, new and old value, reason. */
function toldBy(copy: Replica<unknown>): unknown[][] {
  const told: unknown[][] = [];
  copy.on('change', ({ key, value, old, reason }) => told.push([key, value, old, reason]));
  return told;
}

it('contains all keys from before its creation, although others continue to write', async () => {
  for (let at = 0; at < 20; at++) cluster.put(`n:${at}`, at);
  cluster.put('other', 1);
  const copy = made();
  expect(() => copy.get('1')).toThrow('await its `ready` promise first');
  // Some of these are told before the keys themselves, some behind them.
  const changing = (async () => {
    for (let at = 0; at < 20; at++) {
      cluster.put(`n:${at}`, -at);
      if (at % 3 === 0) cluster.remove(`n:${at}`);
      await new Promise((resolve) => setImmediate(resolve));
    }
  })();
  await copy.ready;
  expect(copy.size).toBeGreaterThan(0);
  await changing;
  await copy.caughtUp();
  const wanted = Array.from({ length: 20 }, (_, at) => [String(at), -at]).filter(
    ([key]) => Number(key) % 3 !== 0,
  );
  expect([...copy].sort()).toEqual(wanted.sort());
});

it('reports each change once and in the order of the log, whichever client made it', async () => {
  const copy = made();
  await copy.ready;
  const told = toldBy(copy);
  cluster.put('n:a', 1);
  // The feed is told of it too.
  await copy.caughtUp();
  expect(copy.get('a')).toBe(1);
  cluster.put('n:a', 2);
  cluster.remove('n:a', 'expired');
  cluster.put('n:b', 3);
  cluster.remove('n:b', 'evicted');
  cluster.put('n:b', 4);
  cluster.flush();
  await waitFor('the flush', () => told.length >= 7 || null);
  await copy.caughtUp();
  expect(told).toEqual([
    ['a', 1, undefined, 'set'],
    ['a', 2, 1, 'set'],
    ['a', undefined, 2, 'expire'],
    ['b', 3, undefined, 'set'],
    ['b', undefined, 3, 'evict'],
    ['b', 4, undefined, 'set'],
    ['b', undefined, 4, 'delete'],
  ]);
});

it('contains its own write when that resolves, although the feed is silent', async () => {
  const copy = made();
  await copy.ready;
  cluster.home.holdAnswers();
  await copy.set('a', { n: 1 });
  expect(copy.get('a')).toEqual({ n: 1 });
  expect(await copy.delete('a', 'b')).toBe(1);
  expect(copy.has('a')).toBe(false);
});

it('reports the differences when the feed had to restart', async () => {
  cluster.put('n:same', 1);
  cluster.put('n:changed', 1);
  cluster.put('n:gone', 1);
  const copy = made();
  await copy.ready;
  const told = toldBy(copy);
  cluster.home.pause();
  for (const node of cluster.nodes) node.pause();
  cluster.home.cut();
  cluster.put('n:changed', 2);
  cluster.remove('n:gone');
  cluster.put('n:new', 1);
  cluster.forgetChanges();
  expect(copy.get('gone')).toBe(1);
  for (const node of [cluster.home, ...cluster.nodes]) node.resume();
  await copy.caughtUp();
  expect(told.sort()).toEqual([
    ['changed', 2, 1, 'set'],
    ['gone', undefined, 1, 'delete'],
    ['new', 1, undefined, 'set'],
  ]);
  expect([...copy.keys()].sort()).toEqual(['changed', 'new', 'same']);
});

it('fails with a clear error if its memory is not sufficient', async () => {
  const copy = made({ maxBytes: 5000 });
  await copy.ready;
  const errors: Error[] = [];
  copy.on('error', (error) => errors.push(error));
  cluster.put('n:a', 'x'.repeat(5000));
  await waitFor('the end', () => errors.length > 0 || null);
  expect(errors[0]!.message).toMatch(
    /^the replica has stopped: 1 keys take 5103 bytes, .* is 5000$/,
  );
  expect(() => copy.get('a')).toThrow('the replica has stopped');
  await expect(copy.caughtUp()).rejects.toThrow('the replica has stopped');
  await expect(made({ maxBytes: 5000 }).ready).rejects.toThrow('the replica has stopped');
});

it('reports a key whose value the codec cannot decode, and continues', async () => {
  cluster.put('n:bad', 1);
  cluster.put('n:good', 1);
  cluster.data.set('n:bad', Buffer.from('{"a":'));
  const copy = made();
  await copy.ready;
  expect(() => copy.get('bad')).toThrow('bad has a value that the codec cannot read: SyntaxError');
  expect(copy.get('good')).toBe(1);
});

it('an error in a listener is the application`s, and spoils nothing here', async () => {
  const copy = made();
  await copy.ready;
  const uncaught: unknown[] = [];
  const take = (error: unknown) => uncaught.push(error);
  const others = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  process.on('uncaughtException', take);
  copy.on('change', () => {
    throw new Error('a fault of the application');
  });
  await copy.set('a', 1);
  await copy.set('b', 2);
  process.off('uncaughtException', take);
  for (const each of others) process.on('uncaughtException', each);
  expect(uncaught).toHaveLength(2);
  expect([...copy]).toEqual([
    ['a', 1],
    ['b', 2],
  ]);
});
