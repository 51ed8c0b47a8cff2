/**
 * Rights, homes, tracking and waiting trust the search for keys. Each command whose keys are found
 * by a word or a count runs here with its own keywords as names and values, and the keys that were
 * found must be those that it touches.
 */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import {
  keyspaceSpecs,
  keyspaceSubcommands,
} from '../../../src/statemachine/commands/client-commands.js';
import { fullName, type KeyspaceSpec } from '../../../src/statemachine/specs/command-spec.js';
import { keyCount, keyTexts } from '../../../src/statemachine/specs/key-arguments.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

interface Sample {
  /** Commands that prepare the keys. */
  readonly before: readonly string[];
  /** The forms of the command. $a, $b and $c are keys; $x and $y are other names and values. */
  readonly forms: readonly string[];
}

const sample = (before: readonly string[], ...forms: string[]): Sample => ({ before, forms });
const zsets = ['ZADD $a 1 $x', 'ZADD $b 2 $x'];
const positions = ['GEOADD $a 13 52 $x'];
const list = ['RPUSH $a 1'];
const streams = ['$a', '$b'].flatMap((key) => [`XADD ${key} 1-1 f v`, `xgroup|create ${key} $x 0`]);
const merges = ['2 $a $b', '2 $a $b WEIGHTS 1 2 AGGREGATE MAX', '1 $a AGGREGATE MIN'];
const stored = (forms: readonly string[]) => forms.map((form) => `$c ${form}`);
// A pop goes on to the next key only if a key is empty, so the last one has the elements.
const pops = (before: string, end: string, timeout = '') =>
  sample([before], `${timeout}2 $a $b ${end}`, `${timeout}1 $b ${end} COUNT 2`);
const radius = (from: string) =>
  sample(
    positions,
    ...['', ' STORE $b', ' COUNT 1 ANY STOREDIST $b ASC', ' STORE $y STOREDIST $b'].map(
      (options) => `$a ${from} 1 km${options}`,
    ),
  );

/** The scripts read each key that they get. `_` stands for a space. */
const body = "for_i=1,#KEYS_do_redis.call('EXISTS',KEYS[i])_end";
const library =
  "#!lua_name=lib\nredis.register__function{flags={'no-writes'},function__name='f'," +
  `callback=function(KEYS)_${body}_end}`;
const scripts = (before: readonly string[], script: string) =>
  sample(before, ...['2 $a $b $x', '1 $a $x $y', '0 $x'].map((form) => `${script} ${form}`));
const spaced = (word: string) => word.replace(/__?/g, (found) => (found === '_' ? ' ' : '_'));
const sha = new CommandMachine([['level', String(newestLevel())]])
  .runSub('script|load', spaced(body))
  .split('\r\n')[1]!;

const samples: Readonly<Record<string, Sample>> = {
  xread: sample(streams, 'STREAMS $a 0', 'COUNT 1 BLOCK 1 STREAMS $a $b 0 0'),
  xreadgroup: sample(
    streams,
    'GROUP $x $y STREAMS $a >',
    'GROUP $x $y COUNT 1 BLOCK 1 NOACK STREAMS $a $b > >',
    'NOACK COUNT 1 GROUP $x $y STREAMS $a $b 0 >',
    'GROUP $y $x GROUP $x $y STREAMS $a >',
  ),
  // Patterns without `*` read no keys.
  sort: sample(
    list,
    '$a BY $x GET $y',
    '$a BY $x STORE $b GET $y',
    '$a STORE $y LIMIT 0 1 STORE $b',
  ),
  sort_ro: sample(list, '$a BY $x GET $y ALPHA'),
  georadius: radius('13 52'),
  georadiusbymember: radius('$x'),
  msetex: sample([], '2 $a $x $b $y', '1 $a $x NX EX 10'),
  sintercard: sample(['SADD $a $x', 'SADD $b $x'], '2 $a $b', '1 $a LIMIT 1'),
  sunioncard: sample(['SADD $a $x', 'SADD $b $x'], '2 $a $b', '1 $a LIMIT 1'),
  sdiffcard: sample(['SADD $a $x', 'SADD $b $x'], '2 $a $b', '1 $a LIMIT 1'),
  zintercard: sample(zsets, '2 $a $b', '1 $a LIMIT 1'),
  zunion: sample(zsets, ...merges),
  zinter: sample(zsets, ...merges),
  zdiff: sample(zsets, '2 $a $b', '1 $a WITHSCORES'),
  zunionstore: sample(zsets, ...stored(merges)),
  zinterstore: sample(zsets, ...stored(merges)),
  zdiffstore: sample(zsets, '$c 2 $a $b', '$c 1 $a'),
  lmpop: pops('RPUSH $b $x', 'LEFT'),
  blmpop: pops('RPUSH $b $x', 'LEFT', '0 '),
  zmpop: pops('ZADD $b 1 $x', 'MIN'),
  bzmpop: pops('ZADD $b 1 $x', 'MIN', '0 '),
  eval: scripts([], body),
  eval_ro: scripts([], body),
  evalsha: scripts([`script|load ${body}`], sha),
  evalsha_ro: scripts([`script|load ${body}`], sha),
  fcall: scripts([`function|load REPLACE ${library}`], 'f'),
  fcall_ro: scripts([`function|load REPLACE ${library}`], 'f'),
};

function isSearched({ keys, flags }: KeyspaceSpec): boolean {
  const searches = [keys.behind, keys.countAt, keys.storedAt, keys.patternAt];
  return flags.includes('movablekeys') || searches.some((search) => search !== undefined);
}

it('has a sample of each command whose keys are found by a word or a count', () => {
  const names = [...keyspaceSpecs, ...keyspaceSubcommands].filter(isSearched).map(fullName);
  expect(Object.keys(samples).sort()).toEqual([...new Set(names)].sort());
});

type Names = Readonly<Record<string, string>>;
const plain: Names = { $a: 'a', $b: 'b', $c: 'c', $x: 'x', $y: 'y' };

/** Returns ways to put one or two keywords, or a count, in place of the names in `form`. */
function namesFor({ name, syntax }: KeyspaceSpec, form: string): Names[] {
  const keywords = new Set([name, '2', ...(syntax.match(/\b[A-Z]{2,}\b/g) ?? [])]);
  const used = Object.keys(plain).filter((placeholder) => form.includes(placeholder));
  const found = [plain];
  for (const word of keywords) {
    for (const [nth, placeholder] of used.entries()) {
      found.push({ ...plain, [placeholder]: word });
      // Keywords ignore the case and keys do not, so two keys stay different.
      const other = word === word.toLowerCase() ? `${word}0` : word.toLowerCase();
      for (const second of used.slice(nth + 1)) {
        found.push({ ...plain, [placeholder]: word, [second]: other });
      }
    }
  }
  return found;
}

const wordsOf = (line: string, names: Names) =>
  line.split(' ').map((word) => names[word] ?? spaced(word));

/** Runs the command, and returns its reply and the keys that it has looked up or changed. */
function touchedBy(machine: CommandMachine, words: readonly string[]) {
  const { keyspace } = machine.machine;
  const touched = new Set<string>();
  const note = (bytes: Uint8Array, start: number, end: number) =>
    void touched.add(Buffer.from(bytes.subarray(start, end)).toString('latin1'));
  const find = keyspace.find.bind(keyspace);
  keyspace.find = (bytes, start, end, database) => {
    note(bytes, start, end);
    return find(bytes, start, end, database);
  };
  keyspace.listen({ changed: note, removed: note, settled: () => {} });
  const reply = machine.run(...words);
  keyspace.find = find;
  keyspace.listen(null);
  return { reply, touched: [...touched].sort() };
}

it.each(Object.entries(samples))('finds the keys that %s touches', (name, { before, forms }) => {
  const spec = specOf(name);
  const machine = new CommandMachine([['level', String(newestLevel())]]);
  for (const form of forms) {
    for (const names of namesFor(spec, form)) {
      for (const line of before) {
        const [first, ...rest] = wordsOf(line, names) as [string, ...string[]];
        expect(machine.runSub(first, ...rest), line).not.toMatch(/^-/);
      }
      const words = [name, ...wordsOf(form, names)];
      const [args, shown] = [argsOf(...words), words.join(' ')];
      const { reply, touched } = touchedBy(machine, words);
      expect(reply, shown).not.toMatch(/^-/);
      expect(keyTexts(spec, args).sort(), shown).toEqual(touched);
      expect(keyCount(spec, args, args.count), shown).toBe(touched.length);
      machine.run('DEL', ...Object.values(names));
    }
  }
});
