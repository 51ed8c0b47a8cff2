/** Loads of commands whose own work outweighs the cost of the network and the log. */
type Words = readonly string[];

interface SlowCommand {
  /** Returns the commands that store the data. */
  readonly prepare: () => readonly Words[];
  readonly make: (random: (below: number) => number) => Words;
}

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

const keyCount = 10_000;
const largeBitmap = () => [['SETBIT', 'bitmap', '99999999', '1']];
const fields = times(5, (at) => `field:${at}`);
const operands = times(10, (at) => `operand:${at}`);
const quotaScript = [
  "local used, quota = redis.call('BITCOUNT', KEYS[1]), tonumber(ARGV[1])",
  'return {used < quota and 1 or 0, quota - used}',
].join('\n');

export const slowCommands: Readonly<Record<string, SlowCommand>> = {
  'BITPOS of 100 million bits': { prepare: largeBitmap, make: () => ['BITPOS', 'bitmap', '1'] },
  'BITCOUNT of 100 million bits': { prepare: largeBitmap, make: () => ['BITCOUNT', 'bitmap'] },
  // The bitmaps have up to 100,000 bits.
  'BITCOUNT in a script': {
    prepare: () => times(keyCount, (at) => ['SETBIT', `bitmap:${at}`, `${10 * at}`, '1']),
    make: (random) => ['EVAL', quotaScript, '1', `bitmap:${random(keyCount)}`, '1000'],
  },
  'SORT of 1,000 numbers': {
    prepare: () => [['RPUSH', 'numbers', ...times(1000, (at) => `${(at * 7919) % 1000}`)]],
    make: () => ['SORT', 'numbers'],
  },
  'XREAD of two streams': {
    prepare: () => times(10, (at) => ['XADD', `stream:${at % 2}`, '*', 'field', 'value']),
    make: () => ['XREAD', 'STREAMS', 'stream:0', 'stream:1', '0', '0'],
  },
  'HEXPIRE of five fields': {
    prepare: () =>
      times(keyCount, (at) => ['HSET', `hash:${at}`, ...fields.flatMap((name) => [name, 'value'])]),
    make: (random) => ['HEXPIRE', `hash:${random(keyCount)}`, '3600', 'FIELDS', '5', ...fields],
  },
  'BITOP of ten strings': {
    prepare: () => operands.map((key) => ['SET', key, key.padEnd(50, 'x')]),
    make: () => ['BITOP', 'XOR', 'result', ...operands],
  },
  'XADD with MAXLEN': {
    prepare: () => [],
    make: (random) => {
      const key = `stream:${random(keyCount)}`;
      return ['XADD', key, 'MAXLEN', '~', '1', '*', 'field', 'x'.repeat(100)];
    },
  },
};
