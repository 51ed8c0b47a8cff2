/** Random HIMPORT commands, alone and in transactions. */
import type { Command } from '../resp-pipe.js';
import type { CaseSet } from './case-set.js';

const keys = ['a', 'b', 'c'];
const fields = ['id', 'name', 'z', 'a', '', '10', '9', '\xff', 'email', 'role', 'x'.repeat(70)];

export const hashImports: CaseSet = {
  commands(draw) {
    // A fieldset's name is usually its number of fields.
    const size = () => 1 + draw.below(3);
    const prepare = (count = size()) => {
      const names = draw.several(count, count, () => draw.pick(fields));
      return ['HIMPORT', 'PREPARE', draw.mostly([String(count)], ['1', '']), ...names];
    };
    const set = (count = size()) => {
      const values = draw.several(count, count, () => String(draw.below(1000)));
      const name = draw.mostly([String(count)], ['1', '']);
      return ['HIMPORT', 'SET', draw.mostly(keys, ['string']), name, ...values];
    };
    const other = () =>
      draw.pick([
        ['HIMPORT', 'DISCARD', String(size())],
        draw.mostly(
          [['DBSIZE']],
          [['HIMPORT', 'DISCARDALL'], ['HIMPORT'], ['HIMPORT', 'SET', 'a']],
        ),
        ['EXPIRE', draw.pick(keys), '1000'],
        ['PERSIST', draw.pick(keys)],
        ['HGETALL', draw.pick(keys)],
        ['HGETALL', draw.pick(keys)],
      ]);
    const one = (): Command => draw.pick([prepare, set, set, other, other])();
    const step = () => (draw.below(8) > 0 ? [one()] : [['MULTI'], one(), one(), one(), ['EXEC']]);
    const reads = keys.map((key) => ['HGETALL', key]);
    return [['SET', 'string', 'text'], ...draw.several(100, 100, step).flat(), ...reads];
  },
};
