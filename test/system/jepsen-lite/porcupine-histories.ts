/** Reads histories from the test data of the Porcupine checker (anishathalye/porcupine, MIT). */
import { type History, parseHistory } from '../../../jepsen-lite/history.js';
import { hasOutsideFile, readOutsideFile } from '../../harness/outside-data.js';

const correctRuns = [7, 18, 49, 51, 53, 56, 76, 87, 98, 100, 101];
const incorrectRuns = [
  1, 6, 11, 12, 19, 21, 23, 27, 30, 33, 34, 37, 39, 40, 41, 42, 50, 54, 55, 57, 59, 62, 63, 64, 66,
  68, 70, 71, 72, 73, 74, 79, 81, 83, 85, 86, 89, 91, 93, 96,
];
const etcdFile = (run: number) => `jepsen/etcd_${String(run).padStart(3, '0')}.log`;

const correct = [...correctRuns.map(etcdFile), 'kv/c01-ok.txt', 'kv/c10-ok.txt'];
const incorrect = [...incorrectRuns.map(etcdFile), 'kv/c01-bad.txt', 'kv/c10-bad.txt'];

/** Each file with the verdict that Porcupine's authors give it. */
export const published = [
  ...correct.map((file) => [file, 'linearizable'] as const),
  ...incorrect.map((file) => [file, 'not linearizable'] as const),
];

const etcdLine = /- (?<process>\d+)\s+:(?<type>\w+)\s+:(?<f>\w+)\s+(?<value>.+)/;
const kvLine =
  /(?<process>\d+), :type :(?<type>\w+), :f :(?<f>\w+), :key "(?<key>.*)", :value (?<value>.*)}/;
const ownNames: Readonly<Record<string, string>> = { get: 'read', put: 'write', append: 'sappend' };

/** Reads the published file, or a copy in jepsen-lite's format such as `kv-c01-ok.jsonl`. */
export function readHistory(file: string): History {
  const copy = file.replace('jepsen/', '').replace('/', '-').replace(/\w+$/, 'jsonl');
  const read = (name: string) => readOutsideFile(`histories/${name}`).toString();
  if (hasOutsideFile(`histories/${copy}`)) return parseHistory(read(copy));
  const meta = { init: file.startsWith('kv/') ? '' : null };
  const lines = [{ meta }, ...parseOperations(read(file), file)];
  return parseHistory(lines.map((line) => JSON.stringify(line)).join('\n'));
}

/** Pairs each invocation with its completion. Line numbers serve as timestamps. */
function parseOperations(text: string, file: string): object[] {
  const operations: object[] = [];
  const pending = new Map<number, object>();
  for (const [at, line] of text.trim().split('\n').entries()) {
    const fields = (etcdLine.exec(line) ?? kvLine.exec(line))?.groups;
    if (fields === undefined) throw new Error(`${file}:${at + 1} is not a Jepsen event`);
    const { type, key: k = 'x' } = fields;
    const [p, f] = [Number(fields.process), ownNames[fields.f!] ?? fields.f];
    const value = parseValue(fields.value!);
    if (type === 'invoke') {
      const id = operations.length;
      pending.set(p, { id, p, k, f, a: value ?? undefined, call: at, st: 'unknown' });
      operations.push(pending.get(p)!);
    } else if (value !== ':timed-out') {
      Object.assign(pending.get(p)!, { st: 'ok', ret: at, r: f === 'cas' ? type === 'ok' : value });
    }
  }
  return operations;
}

function parseValue(text: string): string | string[] | null {
  if (text === 'nil') return null;
  return text.startsWith('[') ? text.slice(1, -1).split(' ') : text.replaceAll('"', '');
}
