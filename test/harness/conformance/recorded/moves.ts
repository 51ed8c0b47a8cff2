/** Random LMOVEM, BLMOVEM, ZMOVE, BZMOVE and ZMOVEMEMBER commands. */
import type { Command } from '../resp-pipe.js';
import type { CaseSet, Draw } from './case-set.js';

const keys = ['a', 'b', 'c'];
const keyOf = (draw: Draw) => draw.mostly(keys, ['string']);
const countOf = (draw: Draw) =>
  draw.mostly(['1', '2', '3', '5', '30', '9223372036854775807'], ['0', '-1', 'x', '1.5']);
const timeoutOf = (draw: Draw) => draw.mostly(['0', '1.5'], ['-1', 'x']);
const rarelyMore = (draw: Draw) => draw.mostly([[]], [['COUNT'], ['x', '1']]);
/** In a transaction, a blocking command replies immediately. */
const withoutBlocking = (command: Command) => [['MULTI'], command, ['EXEC']];

function sequence(
  draw: Draw,
  makers: readonly (() => Command[])[],
  read: (key: string) => Command,
) {
  const commands = draw.several(120, 120, () => draw.pick(makers)()).flat();
  return [['SET', 'string', 'text'], ...commands, ...keys.map(read), ['DBSIZE']];
}

export const listMoves: CaseSet = {
  commands(draw) {
    let next = 0;
    const end = () => draw.mostly(['LEFT', 'right'], ['UP']);
    const route = () => [keyOf(draw), keyOf(draw), end(), end()];
    const order = () => draw.mostly(['OBO', 'bulk'], ['x']);
    const some = () => [draw.mostly(['COUNT', 'exactly'], ['ALL']), countOf(draw), order()];
    const amount = () => [...(draw.below(5) === 0 ? [] : some()), ...rarelyMore(draw)];
    const read = (key: string) => ['LRANGE', key, '0', '-1'];
    const makers = [
      () => [['RPUSH', draw.pick(keys), ...draw.several(1, 4, () => String(next++))]],
      () => [['LMOVEM', ...route(), ...amount()]],
      () => [['LMOVEM', ...route(), ...amount()]],
      () => withoutBlocking(['BLMOVEM', ...route(), timeoutOf(draw), ...amount()]),
      () => [draw.pick([read, (key: string) => ['DEL', key]])(draw.pick(keys))],
    ];
    return sequence(draw, makers, read);
  },
};

export const sortedSetMoves: CaseSet = {
  commands(draw) {
    const member = () => `m${draw.below(12)}`;
    const score = () => draw.pick(['-inf', '-2', '0', '1', '1.5', '2', '7', '1e100', 'inf']);
    const limit = () => draw.mostly(['', '('], ['x']) + score();
    const route = () => [keyOf(draw), keyOf(draw)];
    const end = () => draw.mostly(['MIN', 'max'], ['LEFT', 'BYSCORE']);
    const count = () => [...draw.pick([[], ['COUNT', countOf(draw)]]), ...rarelyMore(draw)];
    const condition = () => draw.mostly([[], [], ['NX'], ['xx']], [['NX', 'XX'], ['MEMBERS']]);
    const members = () => {
      const names = draw.several(1, 6, member);
      return ['MEMBERS', draw.mostly([String(names.length)], ['0', '1', '9', 'x']), ...names];
    };
    const add = () => draw.several(1, 6, () => [score(), member()]).flat();
    const makers = [
      () => [['ZADD', draw.pick(keys), ...add()]],
      () => [['ZMOVE', ...route(), end(), ...count()]],
      () => [['ZMOVE', ...route(), 'BYSCORE', limit(), limit(), ...count()]],
      () => withoutBlocking(['BZMOVE', ...route(), end(), timeoutOf(draw), ...count()]),
      () => [['ZMOVEMEMBER', ...route(), ...condition(), ...members(), ...condition()]],
    ];
    return sequence(draw, makers, (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES']);
  },
};
