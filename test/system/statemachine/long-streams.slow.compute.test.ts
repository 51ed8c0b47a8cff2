/** Commands on streams with many entries and pending entries work in limited steps. */

import { beforeAll, describe, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../statemachine/command-machine.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';
import { drain } from '../../statemachine/long-replies.js';
import { argsOf, specOf } from '../../statemachine/words.js';

const newMachine = () => new CommandMachine([['level', String(newestLevel())]]);
const idsIn = (reply: string) => reply.match(/\b\d+-\d+\b/g) ?? [];

/** Adds entries with the IDs from..to. */
function fill(machine: CommandMachine, key: string, from: number, to: number): void {
  const script = "for id = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], id, 'f', id) end";
  for (let first = from; first <= to; first += 5000) {
    machine.run('EVAL', script, '1', key, String(first), String(Math.min(to, first + 4999)));
  }
}

describe('a group with very many pending entries', () => {
  const entries = 35_000;
  const atOnce = 10_000;
  let filled: CommandMachine;
  beforeAll(() => {
    filled = newMachine();
    fill(filled, 's', 1, entries);
    filled.runSub('xgroup|create', 's', 'g', '0');
    const read = ['XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', 's', '>'];
    const counts = Array.from({ length: 5 }, () => idsIn(filled.run(...read)).length);
    expect(counts).toEqual([atOnce, atOnce, atOnce, 5000, 0]);
  });

  it('gives a consumer its own entries again in parts', () => {
    const machine = restored(filled);
    const read = (after: string) =>
      idsIn(machine.run('XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', 's', after));
    const first = read('0');
    expect(first).toHaveLength(atOnce);
    expect(read(first.at(-1)!)[0]).toBe('10001-0');
    expect(machine.run('XPENDING', 's', 'g', '10000', '10000', '1')).toContain(':2\r\n');
  });

  it('lets XAUTOCLAIM continue where it stopped', () => {
    const machine = restored(filled);
    machine.run('XDEL', 's', '3-0');
    const claim = (from: string) =>
      idsIn(machine.run('XAUTOCLAIM', 's', 'g', 'b', '0', from, 'COUNT', '99999', 'JUSTID'));
    const [next, ...others] = claim('0');
    expect(next).toBe('10001-0');
    expect(others).toHaveLength(atOnce);
    expect(others.at(-1)).toBe('3-0');
    expect(claim('30000')).toHaveLength(1 + 5001);
  });

  it.each([
    ['XPENDING', 's', 'g', '-', '+', '99999'],
    ['XPENDING', 's', 'g', 'IDLE', '500', '-', '+', '99999', 'a'],
    ['XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', 's', '5'],
    [
      'XCLAIM',
      's',
      'g',
      'b',
      '0',
      ...Array.from({ length: 9000 }, (_, at) => `${(at * 7) % 9001}`),
    ],
  ])('%s replies in pieces, as it was', (...words) => {
    const [machine, other] = [restored(filled), restored(filled)];
    for (const each of [machine, other]) {
      each.run('XDEL', 's', '9', '20000');
      each.run('XCLAIM', 's', 'g', 'b', '0', '34000', '34001', 'JUSTID');
      each.nowMs += 1000;
    }
    const whole = other.run(...words);
    expect(idsIn(whole).length).toBeGreaterThan(8000);
    const reply = new ReplyBuffer(undefined, true);
    machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
    let pieces = 0;
    const text = drain(reply, () => {
      pieces++;
      if (pieces === 1) machine.run('XTRIM', 's', 'MAXLEN', '100', 'DELREF');
      if (pieces === 2) machine.run('DEL', 's');
    });
    expect(text).toBe(whole);
    expect(pieces).toBeGreaterThan(1);
    expect(machine.machine.keyspace.nodes.keeper).toBeNull();
  });

  it('survives DUMP and RESTORE, and removes its consumer with them', () => {
    const machine = restored(filled);
    const dump = machine.run('DUMP', 's');
    machine.run('RESTORE', 'copy', '0', dump.slice(dump.indexOf('\n') + 1, -2));
    const summary = () => machine.run('XPENDING', 'copy', 'g');
    expect(summary()).toBe(machine.run('XPENDING', 's', 'g'));
    machine.run('XCLAIM', 'copy', 'g', 'b', '0', '7', '20000', 'JUSTID');
    expect(machine.runSub('xgroup|delconsumer', 'copy', 'g', 'a')).toBe(`:${entries - 2}\r\n`);
    expect(idsIn(machine.run('XPENDING', 'copy', 'g', '-', '+', '9'))).toEqual(['7-0', '20000-0']);
    expect(idsIn(summary())).toEqual(['7-0', '20000-0']);
    machine.run('DEL', 's', 'copy');
    expect(machine.machine.keyspace.usedBytes).toBe(0);
  });
});

describe('XTRIM', () => {
  /** A stream in which some entries were deleted, and the IDs that it still has. */
  function withGaps(seed: number) {
    const draw = random(seed);
    const machine = newMachine();
    const size = 1 + draw(400);
    fill(machine, 's', 1, size);
    const ids = Array.from({ length: size }, (_, at) => at + 1);
    for (let left = draw(size); left > 0; left--) {
      const [id] = ids.splice(draw(ids.length), 1);
      machine.run('XDEL', 's', String(id));
    }
    const left = () =>
      idsIn(machine.run('XRANGE', 's', '-', '+')).map((id) => Number.parseInt(id, 10));
    return { draw, machine, size, ids, left };
  }

  it('removes the same entries from whichever end it counts', () => {
    for (let seed = 1; seed <= byTier({ usual: 10, full: 100 }); seed++) {
      const { draw, machine, size, ids, left } = withGaps(seed);
      const threshold = draw(size + 2);
      const isByLength = draw(2) === 0;
      const mark = draw(3) === 0 ? ['~'] : [];
      const limit = mark.length > 0 ? ['LIMIT', '0'] : [];
      const options = [isByLength ? 'MAXLEN' : 'MINID', ...mark, String(threshold), ...limit];
      const kept = isByLength
        ? ids.slice(Math.max(0, ids.length - threshold))
        : ids.filter((id) => id >= threshold);
      const removed = Number(machine.run('XTRIM', 's', ...options).slice(1));
      const now = left();
      expect(now).toEqual(ids.slice(removed));
      expect(machine.run('XLEN', 's')).toBe(`:${now.length}\r\n`);
      if (mark.length === 0) expect(now).toEqual(kept);
      else expect(now.length - kept.length).toBeLessThan(25);
      expect(now.length).toBeGreaterThanOrEqual(kept.length);
    }
  });

  it('forgets the references to removed entries, or keeps entries with references', () => {
    for (let seed = 1; seed <= byTier({ usual: 6, full: 100 }); seed++) {
      const { draw, machine, size, ids, left } = withGaps(seed);
      machine.runSub('xgroup|create', 's', 'g', '0');
      const consumers = ['a', 'b', 'c'];
      for (const consumer of consumers) {
        const count = String(1 + draw(size));
        machine.run('XREADGROUP', 'GROUP', 'g', consumer, 'COUNT', count, 'STREAMS', 's', '>');
      }
      const pending = () =>
        idsIn(machine.run('XPENDING', 's', 'g', '-', '+', '999')).map((id) =>
          Number.parseInt(id, 10),
        );
      for (const id of pending()) if (draw(3) > 0) machine.run('XACK', 's', 'g', String(id));
      const before = pending();
      const most = draw(ids.length + 1);
      const isAcked = draw(2) === 0;
      machine.run('XTRIM', 's', 'MAXLEN', String(most), isAcked ? 'ACKED' : 'DELREF');
      const now = left();
      if (isAcked) {
        const read = idsIn(machine.runSub('xinfo|groups', 's')).map((id) =>
          Number.parseInt(id, 10),
        )[0]!;
        const free = ids.filter((id) => id <= read && !before.includes(id));
        const gone = new Set(free.slice(0, Math.max(0, ids.length - most)));
        expect(now).toEqual(ids.filter((id) => !gone.has(id)));
        expect(pending()).toEqual(before);
      } else {
        expect(now).toEqual(ids.slice(ids.length - most));
        expect(pending()).toEqual(before.filter((id) => now.includes(id)));
      }
      const perConsumer = consumers.map(
        (name) => idsIn(machine.run('XPENDING', 's', 'g', '-', '+', '999', name)).length,
      );
      expect(perConsumer.reduce((sum, count) => sum + count)).toBe(pending().length);
      const counted =
        machine.run('XPENDING', 's', 'g').match(/\$\d+\r\n[abc]\r\n\$\d+\r\n\d+/g) ?? [];
      expect(counted.map((each) => Number(each.split('\r\n')[3]))).toEqual(
        perConsumer.filter((count) => count > 0),
      );
    }
  });
});
