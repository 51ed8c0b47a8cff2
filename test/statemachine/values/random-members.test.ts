/** SRANDMEMBER, HRANDFIELD and ZRANDMEMBER find members of large values without visiting all. */
import { afterEach, expect, it, vi } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { HeldTree } from '../../../src/statemachine/keyspace/trees/held-tree.js';
import { Nodes } from '../../../src/statemachine/keyspace/trees/nodes.js';
import type { ReadSpec } from '../../../src/statemachine/specs/command-spec.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';
import { drain, stringsOf } from '../long-replies.js';
import { argsOf, specOf } from '../words.js';

const count = 20_000;
const newest = [['level', String(newestLevel())]] as const;

afterEach(() => vi.restoreAllMocks());

/** Reads as a client does, with a reply in pieces. */
function readWith(betweenPieces: () => void, machine: CommandMachine, ...words: string[]) {
  let seed = 1;
  const random = () => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
    return seed >>> 3;
  };
  const reply = new ReplyBuffer(undefined, true);
  const context = machine.machine.readContext(machine.nowMs, random);
  (specOf(words[0]!) as ReadSpec).read(context, argsOf(...words), reply);
  return stringsOf(drain(reply, betweenPieces));
}

const read = (machine: CommandMachine, ...words: string[]) => readWith(() => {}, machine, ...words);

it.each(byTier({ quick: 1 }, [1001, 1250, 1251, 10_000, 19_999]))(
  '%i of 20,000 are different',
  (wanted) => {
    const machine = new CommandMachine(newest);
    const members = Array.from({ length: count }, (_, at) => `member:${at}`);
    machine.run('SADD', 's', ...members);
    const all = new Set(members);
    const reads = vi.spyOn(HeldTree.prototype, 'read');
    const found = read(machine, 'SRANDMEMBER', 's', String(wanted));
    expect(reads.mock.calls.length).toBe(wanted);
    expect(found.length).toBe(wanted);
    expect(new Set(found).size).toBe(wanted);
    expect(found.every((member) => all.has(member))).toBe(true);
    // They come from all parts of the set.
    const low = found.filter((member) => Number(member.slice(7)) < count / 2).length;
    expect(Math.abs(low / wanted - 0.5)).toBeLessThan(0.1);
  },
);

it('fields are found while half of them wait for their removal', { tags: 'release' }, () => {
  const machine = new CommandMachine(newest);
  const fields = Array.from({ length: count }, (_, at) => `field:${at}`);
  // All at once would fill the stack.
  for (const half of [fields.slice(0, count / 2), fields.slice(count / 2)]) {
    machine.run('HSET', 'h', ...half.flatMap((field) => [field, 'v']));
  }
  machine.run('HPEXPIRE', 'h', '5', 'FIELDS', String(count / 2), ...fields.slice(0, count / 2));
  machine.nowMs += 10;
  machine.run('DBSIZE');
  expect(machine.machine.keyspace.expiry.isOwed).toBe(true);
  const isLive = (field: string) => Number(field.slice(6)) >= count / 2;
  const reads = vi.spyOn(Nodes.prototype, 'read');
  for (const wanted of [[], ['1'], ['500'], ['-500']]) {
    const found = read(machine, 'HRANDFIELD', 'h', ...wanted);
    if (wanted.length > 0) expect(found.length).toBe(Math.abs(Number(wanted[0])));
    expect(found.every(isLive)).toBe(true);
  }
  expect(reads.mock.calls.length).toBeLessThan(count / 4);
  expect(new Set(read(machine, 'HRANDFIELD', 'h', '500')).size).toBe(500);
  // Others are served between the pieces, also if these have few of the fields that they visit.
  const visits = vi.spyOn(HeldTree.prototype, 'next');
  const perPiece: number[] = [];
  const endPiece = () => {
    perPiece.push(visits.mock.calls.length);
    visits.mockClear();
  };
  expect(readWith(endPiece, machine, 'HRANDFIELD', 'h', '1001').length).toBe(1001);
  expect(Math.max(...perPiece, visits.mock.calls.length)).toBeLessThan(count / 2);
  expect(read(machine, 'HRANDFIELD', 'h', String(count)).sort()).toEqual(
    fields.filter(isLive).sort(),
  );
});
