/** What entries of the log tell of their commands, and to whom. */
import { expect, it } from 'vitest';
import {
  CommandSearch,
  summaryOfEntry,
  summaryOfMilestone,
} from '../../../src/features/inspection/log-entry-summary.js';
import type { Configuration, Entry } from '../../../src/raft/types.js';
import type { Args } from '../../../src/resp/args.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import {
  BatchWriter,
  encodePulse,
  encodeSettings,
} from '../../../src/statemachine/entries/batch-format.js';
import { execSpec } from '../../../src/statemachine/machine/logged-commands.js';
import { argsOf, specOf } from '../../statemachine/words.js';

const entryOf = (data: Uint8Array, configuration: Configuration | null = null): Entry => ({
  term: 1,
  index: 1,
  kind: configuration === null ? 'command' : 'config',
  data,
  configuration,
});

function batch(...commands: string[][]): Entry {
  const writer = new BatchWriter();
  writer.begin();
  for (const words of commands) writer.append(specOf(words[0]!).opcode, argsOf(...words));
  return entryOf(writer.finish(1000, 1));
}

const all = (_args: Args, _index: number) => true;
const onlyApp = (args: Args, index: number) => args.text(index).startsWith('app:');
const seenBy = (entry: Entry, mayRead = all) =>
  summaryOfEntry(entry, new CommandSearch({ mayRead, pattern: null }));
const key = { isCut: false, moreKeys: 0, db: 0 };

it('contains the first command with its key, and the number of commands', () => {
  const entry = batch(['SET', 'a b', 'secret'], ['DEL', 'c'], ['FLUSHALL']);
  const first = { ...key, name: 'SET', key: 'a%20b' };
  expect(seenBy(entry)).toEqual({ kind: 'commands', first, commands: 3, isTransaction: false });
  expect(seenBy(batch(['FLUSHALL']))).toMatchObject({ first: { name: 'FLUSHALL', key: null } });
  expect(seenBy(entryOf(encodePulse(1, 1)))).toEqual({ kind: 'time' });
});

it('contains the names of settings, but not of users', () => {
  const changed = (...names: string[]) =>
    seenBy(
      entryOf(
        encodeSettings(
          1,
          1,
          names.map((name) => [name, 'x'] as const),
        ),
      ),
    );
  expect(changed('maxkeys')).toEqual({ kind: 'settings', about: 'settings', names: ['maxkeys'] });
  expect(changed()).toEqual({ kind: 'time' });
  expect(changed('user:ann')).toEqual({ kind: 'settings', about: 'users', names: [] });
  const ofLinks = changed('link:west', 'link-home:orders');
  expect(ofLinks).toEqual({ kind: 'settings', about: 'settings', names: [] });
});

it('counts the keys of a command that names several', () => {
  const several = (...words: string[]) => seenBy(batch(words));
  expect(several('MSET', 'a', '1', 'b', '2', 'c', '3')).toMatchObject({ first: { moreKeys: 2 } });
  const many = Array.from({ length: 5000 }, (_, at) => `k${at}`);
  expect(several('DEL', ...many)).toMatchObject({ first: { key: 'k0', moreKeys: 4999 } });
});

it('truncates a long key', () => {
  const summary = seenBy(batch(['SET', 'k'.repeat(1000), 'v']));
  expect(summary).toMatchObject({ first: { key: 'k'.repeat(256), isCut: true } });
});

it('contains no key that the user may not read', () => {
  const entry = batch(['SET', 'secret', '1'], ['DEL', 'secret', 'app:1'], ['SET', 'app:2', '1']);
  expect(seenBy(entry, onlyApp)).toMatchObject({
    first: { name: 'DEL', key: 'app%3A1', moreKeys: 1 },
    commands: 3,
  });
  expect(seenBy(batch(['SET', 'secret', '1']), onlyApp)).toMatchObject({ first: null });
});

it('finds a key in any command, also of a transaction', () => {
  const transaction = new TransactionBuilder();
  for (const words of [
    ['SET', 'a', '1'],
    ['INCR', 'b'],
  ]) {
    transaction.queue(specOf(words[0]!), argsOf(...words));
  }
  const writer = new BatchWriter();
  writer.begin();
  writer.append(execSpec.opcode, transaction.build());
  const entry = entryOf(writer.finish(1000, 1));
  expect(seenBy(entry)).toMatchObject({ first: { name: 'SET' }, commands: 2, isTransaction: true });
  const search = new CommandSearch({ mayRead: all, pattern: Buffer.from('b*') });
  search.open(entry);
  expect(search.searchNext(1)).toBe(true);
  expect(search.summary).toMatchObject({ first: { name: 'INCR', key: 'b' } });
  search.open(batch(['SET', 'a', 'b'], ['SET', 'c', 'b']));
  expect([search.searchNext(1), search.searchNext(1), search.hasFound]).toEqual([
    false,
    true,
    false,
  ]);
});

it('reports which members were added, promoted, moved and removed', () => {
  const member = (id: string, port = 1) => ({ id, peerAddress: `h:${port}`, incarnation: id });
  const members = (voters: string[], learners: string[] = [], port = 1): Configuration => ({
    voters,
    learners,
    outgoing: [],
    members: [...voters, ...learners].map((id) => member(id, port)),
  });
  const change = (before: Configuration, after: Configuration) =>
    summaryOfMilestone({ entry: entryOf(new Uint8Array(), after), atMs: 1, leader: 'n1', before });
  expect(change(members(['n1']), members(['n1'], ['n2']))).toEqual({
    kind: 'members',
    changes: [{ node: 'n2', now: 'learns', isKnown: false }],
  });
  expect(change(members(['n1'], ['n2']), members(['n1', 'n2']))).toMatchObject({
    changes: [{ node: 'n2', now: 'votes', isKnown: true }],
  });
  expect(change(members(['n1', 'n2']), members(['n1']))).toMatchObject({
    changes: [{ node: 'n2', now: 'left' }],
  });
  expect(change(members(['n1']), members(['n1'], [], 2))).toMatchObject({
    changes: [{ node: 'n1', now: 'moved' }],
  });
});
