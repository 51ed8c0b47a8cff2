/** `npm run bench -- bloom`: the rates of false positives of Bloom filters. */
import { Machine } from './machine.js';

/** Each filter gets `times` its capacity. The last two miss their rates, as they do in Redis. */
const filters = [
  { rate: 0.01, capacity: 100_000, times: 1, options: [] },
  { rate: 0.001, capacity: 100_000, times: 1, options: [] },
  { rate: 0.0001, capacity: 100_000, times: 1, options: [] },
  { rate: 0.01, capacity: 100_000, times: 1, options: ['NONSCALING'] },
  { rate: 0.001, capacity: 10_000, times: 15, options: [] },
  { rate: 0.001, capacity: 100, times: 255, options: [] },
  { rate: 0.0001, capacity: 100, times: 1, options: [] },
];
const tries = 1_000_000;
const perCommand = 100;

const itemsFrom = (prefix: string, first: number) =>
  Array.from({ length: perCommand }, (_, at) => `${prefix}:${first + at}`);
const percent = (share: number) => Number((100 * share).toFixed(4));

export function benchBloomFilters(): void {
  const rows = filters.map(({ rate, capacity, times, options }) => {
    const machine = new Machine();
    machine.apply([['bf.reserve', 'k', String(rate), String(capacity), ...options]]);
    for (let at = 0; at < capacity * times; at += perCommand) {
      machine.apply([['bf.madd', 'k', ...itemsFrom('member', at)]]);
    }
    let found = 0;
    for (let at = 0; at < tries; at += perCommand) {
      found += machine.ask(['bf.mexists', 'k', ...itemsFrom('other', at)]).split(':1').length - 1;
    }
    return {
      capacity,
      items: capacity * times,
      options: options.join(' '),
      'asked for, %': percent(rate),
      'false positives, %': percent(found / tries),
    };
  });
  console.table(rows);
}
