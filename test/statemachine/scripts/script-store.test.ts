/** Which scripts stay stored, and which stay compiled. */
import { expect, it } from 'vitest';
import { sha1Hex } from '../../../src/statemachine/bytes/sha1.js';
import { times } from '../../harness/costly/cases.js';
import { type CommandMachine, restored } from '../command-machine.js';
import { argsOf } from '../words.js';
import { limitedMachine } from './limited-machine.js';

const sources = (name: string, count: number) => times(count, (at) => `return '${name}${at}'`);
const known = (node: CommandMachine, all: readonly string[]) =>
  all.filter((source) => node.machine.scripts.store.find(sha1Hex(source)) !== null);
const [loaded, sent] = [sources('l', 20), sources('e', 30)];

it.each([
  [9, []],
  [10, loaded],
])('at level %i, EVAL leaves these loaded scripts, also after a restart', (level, left) => {
  const first = limitedMachine(50_000, 0, level);
  first.run('EVAL', loaded[0]!, '0');
  first.run('EVAL', 'return 1', '0');
  for (const source of loaded) first.runSub('script|load', source);
  first.run('EVAL', loaded[1]!, '0');
  for (const node of [restored(first), first]) {
    for (const source of sent) node.run('EVAL', source, '0');
    expect(known(node, ['return 1', ...loaded])).toEqual(left);
    expect(node.machine.scripts.store.count).toBe(23);
  }
});

it('loaded scripts evict each other, and leave an eighth for those of EVAL', () => {
  const node = limitedMachine(51_000);
  const many = sources('l', 40);
  for (const source of sent) node.run('EVAL', source, '0');
  for (const source of many) node.runSub('script|load', source);
  expect(known(node, [...many, ...sent])).toEqual([...many.slice(-24), ...sent.slice(-3)]);
});

it('an undone transaction leaves the scripts in their order', () => {
  const node = limitedMachine(50_000);
  const { store } = node.machine.scripts;
  for (const source of sent) node.run('EVAL', source, '0');
  const before = store.stored;
  store.beginUndoable();
  for (const source of [sent[20]!, ...loaded]) node.runSub('script|load', source);
  node.run('EVAL', 'return 1', '0');
  store.undoChanges();
  expect(store.stored).toEqual(before);
});

it('4,000 scripts stay compiled on a node of 2 GiB, and not on one of 512 MiB', {
  tags: 'release',
}, () => {
  const line = "if v == 'a state' then redis.call('SET', KEYS[1], ARGV[1]) return 1 + 1 end\n";
  const staysCompiled = (commandMiB: number) => {
    const { scripts } = limitedMachine(0).machine;
    scripts.fitInto(commandMiB * 2 ** 20);
    const load = (at: number) =>
      scripts.load(argsOf(`local v = ${at} ${line.repeat(14)}`), 0, 'local');
    return times(4000, load)[0] === load(0);
  };
  expect([staysCompiled(130), staysCompiled(55)]).toEqual([true, false]);
});
