/** Random transactions with the conditions IFEQ, IFNE, NX and XX. */
import type { CaseSet } from './case-set.js';

const keys = ['a', 'b', 'NX'];

export const execConditions: CaseSet = {
  commands(draw) {
    const key = () => draw.mostly(keys, ['list']);
    const value = () => draw.pick(['1', '1', '2', '', 'XX']);
    const command = () =>
      draw.pick([
        ['SET', draw.pick(keys), value()],
        ['SET', draw.pick(keys), value()],
        ['DEL', draw.pick(keys)],
        ['INCR', key()],
        ['GET', key()],
        ['PING'],
        draw.mostly([['SELECT', '0']], [['SELECT', '1'], ['GET']]),
      ]);
    const condition = () =>
      draw.mostly(
        [
          ['IFEQ', key(), value()],
          ['ifne', key(), value()],
          ['NX', key()],
          ['xx', key()],
        ],
        [['IFEQ', key()], ['XX'], ['IF', key()]],
      );
    const step = () => [
      ...draw.mostly([[['MULTI']]], [[]]),
      ...draw.several(0, 2, command),
      ['EXEC', ...draw.several(0, 3, condition).flat()],
    ];
    return [['RPUSH', 'list', 'x'], ...draw.several(60, 60, step).flat(), ['MGET', ...keys]];
  },
};
