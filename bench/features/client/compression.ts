/** `npm run bench -- compression`: what `codecs.compressed` saves and costs on real files. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type Codec, codecs } from '../../../src/client/index.js';
import { describeRun, digits, measuredOn, table } from '../../lib/results/manual.js';

/** JSON is parsed first, so that its indentation does not count as a gain. */
const kinds = [
  { name: 'JSON', codec: codecs.json, parse: JSON.parse },
  { name: 'HTML', codec: codecs.text, parse: String },
] as const;
const sizesKiB = [
  [1, 4],
  [4, 32],
  [32, 1024],
] as const;
const measuredMicros = 300_000;

export function benchCompression(folders: readonly string[], options: { level?: number }): void {
  const files = folders
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => path.join(parentPath, name));
  const rows = kinds.flatMap(({ name, codec, parse }) => {
    const own = files.filter((file) => file.endsWith(`.${name.toLowerCase()}`));
    const values = distinctValues(own, parse);
    console.log(`${name}: ${values.length} of ${own.length} files are distinct and valid`);
    const plain: Codec<unknown> = codec;
    const kib = values.map((value) => plain.encode(value).length / 1024);
    return sizesKiB.flatMap(([from, to]) => {
      const some = values.filter((_, at) => kib[at]! >= from && kib[at]! < to);
      if (some.length === 0) return [];
      const both = [plain, codecs.compressed(plain, options)].map((each) => measure(each, some));
      const cells = (['bytes', 'encode', 'decode'] as const).map((figure) =>
        both.map((result) => digits(result[figure], 3)).join(' → '),
      );
      const gain = digits(both[0]!.bytes / both[1]!.bytes, 2);
      return [[`${name}, ${from} to ${to} KiB`, String(some.length), gain, ...cells]];
    });
  });
  if (rows.length === 0) throw new Error('these folders have no JSON or HTML of 1 KiB to 1 MiB');
  const heads = ['', 'values', 'times smaller', 'mean bytes', 'encode, CPU µs', 'decode, CPU µs'];
  console.log(`\n${table(heads, rows)}\n\n${measuredOn(describeRun([]))}`);
}

function distinctValues(files: readonly string[], parse: (text: string) => unknown): unknown[] {
  return [...new Set(files.map((file) => readFileSync(file, 'utf8')))].flatMap((text) => {
    try {
      return [parse(text)];
    } catch {
      // Files such as tsconfig.json have comments. The caller prints how many are used.
      return [];
    }
  });
}

function measure(codec: Codec<unknown>, values: readonly unknown[]) {
  const stored = values.map((value) => codec.encode(value));
  return {
    bytes: stored.reduce((sum, { length }) => sum + length, 0) / stored.length,
    encode: cpuMicrosOf(values, codec.encode),
    decode: cpuMicrosOf(stored, codec.decode),
  };
}

function cpuMicrosOf<T>(inputs: readonly T[], run: (input: T) => unknown): number {
  const before = process.cpuUsage();
  for (let passes = 1; ; passes++) {
    for (const input of inputs) run(input);
    const { user, system } = process.cpuUsage(before);
    if (user + system >= measuredMicros) return (user + system) / passes / inputs.length;
  }
}
