/** Random XREAD and XREADGROUP commands with MAXCOUNT and MAXSIZE. */
import type { CaseSet } from './case-set.js';

const keys = ['a', 'b', 'longer'];

export const streamQuotas: CaseSet = {
  // In RESP3, Redis counts a few bytes less.
  isResp2Only: true,
  commands(draw) {
    let last = 0;
    const id = () => `${draw.below(last + 1)}-1`;
    const pair = () => [draw.pick(['f', 'field']), 'v'.repeat(draw.below(12))];
    const add = () => ['XADD', draw.pick(keys), `${++last}-1`, ...draw.several(1, 2, pair).flat()];
    const number = (end: number) => draw.mostly([String(1 + draw.below(end))], ['0', '-1', 'x']);
    const quotas = () => [
      ...draw.pick([[], [], ['COUNT', number(3)]]),
      ...draw.pick([[], ['maxcount', number(8)]]),
      ...draw.mostly([['MAXSIZE', number(300)]], [[]]),
    ];
    const streams = (idOf: () => string) => {
      const names = draw.several(1, 3, () => draw.pick(keys));
      return ['STREAMS', ...names, ...names.map(idOf)];
    };
    const group = () => ['XREADGROUP', 'GROUP', 'g', draw.pick(['x', 'y']), ...quotas()];
    const makers = [
      add,
      add,
      add,
      () => ['XREAD', ...quotas(), ...streams(id)],
      () => ['XREAD', 'MAXCOUNT', number(4), ...streams(id)],
      () => [...group(), ...streams(() => draw.pick(['>', '>', '0']))],
      () => ['XDEL', draw.pick(keys), id(), id()],
    ];
    return [
      ...keys.map((key) => ['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM']),
      ...draw.several(100, 100, () => draw.pick(makers)()),
      ...keys.map((key) => ['XPENDING', key, 'g']),
    ];
  },
};
