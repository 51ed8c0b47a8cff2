/** What a node records about its log, and when. */
import { expect, it } from 'vitest';
import { EntryRecorder } from '../../../src/node/consensus/entry-recorder.js';
import type { RaftDriver } from '../../../src/node/consensus/raft-driver.js';
import type { Entry } from '../../../src/raft/types.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { three } from '../../raft/support.js';
import { FakeClock } from '../fake-clock.js';

const entry = (index: number, kind: Entry['kind'] = 'command', term = 2): Entry => ({
  term,
  index,
  kind,
  data: new Uint8Array(),
  configuration: kind === 'config' ? three : null,
});

function world() {
  const clock = new FakeClock();
  const machine = new StateMachine();
  const status = { lastApplied: 9, lastLogIndex: 9, committedConfiguration: three };
  const core = { term: 2, leader: 'n1', status: () => status };
  const driver = { core, snapshotMeta: () => ({ configuration: three }) };
  const consensus = { driver: driver as unknown as RaftDriver };
  return { clock, machine, watch: new EntryRecorder({ clock, consensus, state: { machine } }) };
}

it('times entries only while somebody looks', () => {
  const { clock, watch } = world();
  const apply = (index: number) => {
    const cameMs = clock.elapsedMs();
    clock.pass(3);
    watch.committed([entry(index)]);
    watch.applied(entry(index), cameMs, false);
  };
  apply(1);
  expect(watch.notesOf(1)).toBeNull();
  watch.watch();
  apply(2);
  expect(watch.notesOf(2)).toEqual({ tookMs: 3, expired: 0, evicted: 0 });
  expect(watch.slowestMs).toBe(3);
  clock.turn();
  expect(watch.notesOf(2)).toBeNull();
});

it('remembers terms and members, which came before what is behind them in the log', () => {
  const { clock, machine, watch } = world();
  watch.applied(entry(1, 'config', 1), undefined, false);
  watch.applied(entry(2, 'noop'), undefined, false);
  const now = clock.wallMs();
  expect(watch.milestones()).toMatchObject([
    { entry: { index: 2 }, atMs: now, leader: 'n1', before: null },
    { entry: { index: 1 }, atMs: now, leader: null, before: three },
  ]);
  machine.keyspace.advance(now - 500);
  watch.applied(entry(3), undefined, false);
  expect(watch.milestones().map(({ atMs }) => atMs)).toEqual([now - 500, now - 500]);
});

it('moves no entry from before an outage when the time of the log is corrected after it', () => {
  const { clock, machine, watch } = world();
  const now = clock.wallMs();
  machine.keyspace.advance(now);
  watch.applied(entry(1), undefined, false);
  clock.pass(60_000);
  watch.applied(entry(2, 'noop', 3), undefined, false);
  // The first command after the outage has the time of the last one before it.
  watch.applied(entry(3, 'command', 3), undefined, false);
  machine.keyspace.expiry.correctWall(60_000);
  watch.applied(entry(4, 'command', 3), undefined, false);
  expect([1, 2, 3, 4].map((index) => watch.unixMsOf(index, now) - now)).toEqual([
    0, 60_000, 60_000, 60_000,
  ]);
  expect(watch.milestones().map(({ atMs }) => atMs! - now)).toEqual([60_000]);
});
