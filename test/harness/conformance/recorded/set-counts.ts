/** Random SUNIONCARD, SDIFFCARD and SINTERCARD commands. */
import type { CaseSet } from './case-set.js';

const keys = ['a', 'b', 'c', 'd'];

export const setCounts: CaseSet = {
  commands(draw) {
    const members = () => draw.several(1, 5, () => draw.pick(['', 'm']) + draw.below(15));
    const limit = () => ['limit', draw.mostly(['0', '1', '4', '100'], ['-1', 'x'])];
    const count = () => {
      const sets = draw.several(1, 4, () => draw.mostly(keys, ['string']));
      const options = draw.several(0, 2, () =>
        draw.mostly([limit()], [['LIMIT'], ['APPROX', 'x']]),
      );
      const name = draw.pick(['SUNIONCARD', 'SDIFFCARD', 'SINTERCARD']);
      return [
        name,
        draw.mostly([String(sets.length)], ['0', '9', 'x']),
        ...sets,
        ...options.flat(),
      ];
    };
    const makers = [
      count,
      count,
      () => draw.mostly([['SADD', draw.pick(keys), ...members()]], [['DEL', draw.pick(keys)]]),
    ];
    return [['SET', 'string', 'text'], ...draw.several(100, 100, () => draw.pick(makers)())];
  },
};
