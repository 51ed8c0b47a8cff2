/** Random BLESS commands, among the commands that copy, move, replace and delete keys. */
import type { Command } from '../resp-pipe.js';
import type { CaseSet } from './case-set.js';

const keys = ['a', 'b', 'c', 'd'];

export const blessings: CaseSet = {
  commands(draw) {
    const key = () => draw.pick(keys);
    const flag = () => draw.mostly([['NO-EVICT'], ['no-evict']], [[], ['x'], ['NO-EVICT', 'x']]);
    const count = () =>
      draw.mostly(
        [[], ['COUNT', '99']],
        [
          ['COUNT', '0'],
          ['COUNT', 'x'],
          ['x', '1'],
        ],
      );
    const database = () => String(draw.below(2));
    const others = (): Command[] => [
      ['SET', key(), '1'],
      ['SET', key(), '1', 'EX', '100000'],
      ['SADD', key(), 'x'],
      ['SREM', key(), 'x'],
      ['SUNIONSTORE', key(), key()],
      ['DEL', key()],
      ['PERSIST', key()],
      ['RENAME', key(), key()],
      ['COPY', key(), key(), 'DB', database(), 'REPLACE'],
      ['MOVE', key(), database()],
      ['SELECT', database()],
      ['SWAPDB', '0', '1'],
    ];
    const makers = [
      () => ['BLESS', draw.pick(['SET', 'SET', 'CLEAR']), key(), ...flag()],
      () => ['BLESS', draw.mostly(['GET'], ['x']), key()],
      () => ['BLESS', 'SCAN', draw.mostly(['0'], ['x']), ...flag(), ...count()],
      () => draw.pick(others()),
      () => draw.pick(others()),
    ];
    return [
      ...draw.several(150, 150, () => draw.pick(makers)()),
      ['BLESS', 'SCAN', '0', 'NO-EVICT'],
    ];
  },
  comparable([, subcommand], { raw, elements }) {
    if (subcommand !== 'SCAN' || elements === null) return raw;
    return (
      elements[0]!.raw +
      elements[1]!
        .elements!.map((each) => each.raw)
        .sort()
        .join('')
    );
  },
};
