/**
 * Generates calls of any keyspace command in the table. Writes come from write-samples.ts. For the
 * other commands, the arguments are guessed from the command's group, so a new one is covered
 * without a sample unless it needs a keyword that isn't listed here.
 */
import { keyspaceSpecs, keyspaceSubcommands } from '../../src/statemachine/api/commands.js';
import { sha1Hex } from '../../src/statemachine/bytes/sha1.js';
import { fullName, type KeyspaceSpec } from '../../src/statemachine/specs/command-spec.js';
import { documentReads } from './commands/json/json-samples.js';
import { type Draw, importedHash, sampleLibrary, writeSamples } from './write-samples.js';

export const tableSpecs: readonly KeyspaceSpec[] = [...keyspaceSpecs, ...keyspaceSubcommands];

/** The first letters of the keys that write-samples.ts uses for each group. */
const keyLetters: Readonly<Record<string, string>> = {
  bitmap: 'b',
  hyperloglog: 'p',
  list: 'l',
  set: 's',
  hash: 'h',
  'sorted-set': 'z',
  geo: 'z',
  stream: 'x',
  json: 'j',
  bf: 'bf',
};

/** What may follow the keys, separated by commas. */
const endings: Readonly<Record<string, string>> = {
  string: '0 9,k1,k2 LEN,k3 IDX',
  bitmap: '1,0 -1,GET u8 3',
  list: '3,0 -1,e3,e4 COUNT 0',
  set: '0,5,-9,s1,s2 s3,0 COUNT 40,MEMBERS 2 m1 m2',
  hash: '0,f1,5 WITHVALUES,0 COUNT 40,FIELDS 2 f1 f2',
  'sorted-set': '0,m1,-4,0 -1,0 99 WITHSCORES,99 0,- +,+ -',
  geo: 'm1 m2,0 0 9000 km,9 9000 km,FROMLONLAT 0 0 BYRADIUS 9000 km ASC WITHDIST',
  stream: '- +,+ -,g,g al,g 0,g $ MKSTREAM,g - + 9,FULL',
  bf: '0,m1,m1 m2',
  generic: '0,ALPHA',
};

const reader = "return redis.call('EXISTS', KEYS[1])";

/** The commands that don't start with their keys. */
const irregular: Readonly<Record<string, (draw: Draw) => readonly string[]>> = {
  keys: (draw) => [`${draw.key()}*`],
  scan: (draw) => [String(draw.below(9)), 'COUNT', '20'],
  'bless|set': (draw) => [draw.key(), 'NO-EVICT'],
  'bless|clear': (draw) => [draw.key(), 'NO-EVICT'],
  'bless|scan': (draw) => [String(draw.below(9)), 'NO-EVICT', 'COUNT', '2'],
  'himport|set': importedHash,
  xread: (draw) => [
    draw.of(['COUNT', 'MAXCOUNT', 'MAXSIZE']),
    '5',
    'STREAMS',
    `x${draw.below(2)}`,
    '0',
  ],
  'json.debug': (draw) => ['MEMORY', `j${draw.below(3)}`],
  eval_ro: (draw) => [reader, '1', draw.key()],
  evalsha_ro: (draw) => [sha1Hex(reader), '1', draw.key()],
  fcall_ro: (draw) => ['look', '1', draw.key()],
  'script|load': (draw) => [draw.of([reader, '', `return ${draw.below(9)}`])],
  'script|exists': () => [sha1Hex(reader)],
  'function|load': (draw) => ['REPLACE', draw.of([sampleLibrary, readingLibrary])],
  'function|delete': () => ['reading'],
  'function|restore': () => [emptyFunctionDump],
};

/** It changes its own table, which must not show in the next call. */
export const readingLibrary = [
  '#!lua name=reading',
  'local seen = {}',
  "redis.register_function{function_name = 'look', flags = {'no-writes'},",
  'callback = function(keys)',
  "  seen[#seen + 1] = keys[1] return {#seen, tostring(seen), redis.call('TYPE', keys[1])}",
  'end}',
].join('\n');

/** The result of FUNCTION DUMP without any libraries. */
const emptyFunctionDump = '\x0a\x00\x5d\x9b\x5c\x40\x0f\x7f\xa2\xda';

function guessArguments({ group, keys, arity, container }: KeyspaceSpec, draw: Draw): string[] {
  if (keys.first === 0) return [];
  const letters = keyLetters[group] ?? draw.of(['k', ...Object.values(keyLetters)]);
  const key = () => letters + draw.below(3);
  const countsKeys = keys.first === 2 && container === undefined;
  const start = countsKeys ? ['2', key(), key()] : [key()];
  const needsMore = start.length + (container === undefined ? 1 : 2) < Math.abs(arity);
  if (!needsMore && (arity > 0 || draw.below(2) === 0)) return start;
  return [...start, ...draw.of((endings[group] ?? 'k1').split(',')).split(' ')];
}

/** Returns all words of a call, which may well be invalid. */
export function sampleOf(spec: KeyspaceSpec, draw: Draw, nowMs: number): string[] {
  const name = fullName(spec);
  const document = documentReads[name];
  const given =
    writeSamples[name]?.(draw, nowMs) ??
    irregular[name]?.(draw) ??
    (document && [`j${draw.below(3)}`, ...document(draw)]) ??
    guessArguments(spec, draw);
  return [...(spec.container === undefined ? [] : [spec.container]), spec.name, ...given];
}
