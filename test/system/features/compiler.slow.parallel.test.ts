/** What the compiler says to a copy of the source in which features are deleted, added or named. */
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const compiler = path.join(root, 'node_modules/@typescript/native/bin/tsc');
let copy: string;
const inCopy = (name: string) => path.join(copy, name);

beforeAll(() => {
  copy = mkdtempSync(path.join(tmpdir(), 'tgcache-features-'));
  for (const name of ['package.json', 'tsconfig.json']) cpSync(path.join(root, name), inCopy(name));
  symlinkSync(path.join(root, 'node_modules'), inCopy('node_modules'));
});
beforeEach(() => {
  rmSync(inCopy('src'), { recursive: true, force: true });
  cpSync(path.join(root, 'src'), inCopy('src'), { recursive: true });
});
afterAll(() => rmSync(copy, { recursive: true, force: true }));

/** Returns what the compiler prints for these projects. It is empty if they compile. */
function errorsOf(...projects: string[]): string {
  const options = { cwd: copy, encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync(process.execPath, [compiler, '-b', ...projects], options);
  return status === 0 ? '' : `exit code ${status}: ${stdout}`;
}

function deleteFeatures(...names: string[]): void {
  const list = inCopy('src/features/features.ts');
  const isKept = (line: string) => !names.some((name) => line.includes(`'./${name}/`));
  writeFileSync(list, readFileSync(list, 'utf8').split('\n').filter(isKept).join('\n'));
  for (const name of names) rmSync(inCopy(`src/features/${name}`), { recursive: true });
}

/** Returns the features whose tsconfig.json names this one. */
function dependentsOf(feature: string): string[] {
  return readdirSync(inCopy('src/features'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .filter((name) =>
      readFileSync(inCopy(`src/features/${name}/tsconfig.json`), 'utf8').includes(`../${feature}"`),
    );
}

it.each(['links', 'waiting'])('src compiles without %s and what depends on it', (feature) => {
  deleteFeatures(feature, ...dependentsOf(feature));
  expect(errorsOf('src/assembly')).toBe('');
});

it.each([
  ['src/server/faults.ts', '../features/waiting/messages.js', 'src'],
  ['src/features/links/links.ts', '../waiting/messages.js', 'src/features/links'],
])('%s cannot import %s', (file, imported, project) => {
  appendFileSync(inCopy(file), `export type { WaitAnswer } from '${imported}';\n`);
  expect(errorsOf(project)).toMatch(/TS6307: File '.*waiting\/messages.ts' is not listed/);
});

it('the feature in the README compiles', () => {
  const readme = readFileSync(inCopy('src/features/README.md'), 'utf8');
  const block = (kind: string) => new RegExp(`\`\`\`${kind}\n(.+?)\`\`\``, 's').exec(readme)![1]!;
  mkdirSync(inCopy('src/features/greetings'));
  writeFileSync(inCopy('src/features/greetings/feature.ts'), block('ts'));
  writeFileSync(inCopy('src/features/greetings/tsconfig.json'), block('json'));
  const line = "export { greetings } from './greetings/feature.js';\n";
  appendFileSync(inCopy('src/features/features.ts'), line);
  expect(errorsOf('src/assembly', 'src/features/greetings')).toBe('');
});
