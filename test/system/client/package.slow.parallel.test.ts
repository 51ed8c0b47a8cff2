/**
 * The package as npm packs it, in an empty project: what it gives by `import` and `require`, its
 * types, and that the client brings nothing of the server along.
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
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
import { gzipSync } from 'node:zlib';
import { build, type Rolldown } from 'vite';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { complaintsAbout, loaded } from './installed.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
let dir: string;

/** A project that has tgcache and, of the packages of this clone, those it names. */
function project(name: string, packages: readonly string[]): string {
  const folder = path.join(dir, name);
  const modules = path.join(folder, 'node_modules');
  mkdirSync(path.join(modules, '@types'), { recursive: true });
  execFileSync('tar', ['-xzf', path.join(dir, 'tgcache.tgz'), '-C', modules]);
  execFileSync('mv', [path.join(modules, 'package'), path.join(modules, 'tgcache')]);
  for (const each of ['@types/node', ...packages]) {
    symlinkSync(path.join(root, 'node_modules', each), path.join(modules, each));
  }
  return folder;
}

beforeAll(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-package-'));
  // What `npm test` has built is packed; the script that builds it is left out.
  const words = ['pack', '--ignore-scripts', '--silent', '--pack-destination', dir];
  execFileSync('npm', words, { cwd: root });
  const [packed] = readdirSync(dir);
  execFileSync('mv', [path.join(dir, packed!), path.join(dir, 'tgcache.tgz')]);
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

describe('the installed package', () => {
  it('exports the same by import and by require, and loads no code of the server', async () => {
    const folder = project('loads', ['redis']);
    const imported = await loaded(folder, 'import', 'tgcache');
    const required = await loaded(folder, 'require', 'tgcache');
    expect(imported.names).toContain('connect');
    expect(required.names).toEqual(imported.names);
    const own = path.join(folder, 'node_modules', 'tgcache', 'dist', 'src', 'client') + path.sep;
    const strange = [...imported.files, ...required.files].filter(
      (file) => !file.startsWith(own) && path.basename(file) !== 'loads.cjs',
    );
    expect(strange).toEqual([]);
  });

  it('contains the examples that the page of the client library links to', () => {
    const file = path.join(
      project('links', []),
      'node_modules',
      'tgcache',
      'docs/develop/nodejs-library.md',
    );
    const [docs, page] = [path.dirname(file), readFileSync(file, 'utf8')];
    const links = page.match(/(?<=\]\()\.\.\/[^)#]+/g) ?? [];
    expect(links).not.toEqual([]);
    expect(links.filter((link) => !existsSync(path.join(docs, link)))).toEqual([]);
  });

  it('adds little to the bundle of an application, and no code of the server', async () => {
    const folder = project('bundled', ['redis']);
    const entry = path.join(folder, 'entry.mjs');
    writeFileSync(entry, "import { connect } from 'tgcache';\nconsole.log(typeof connect);\n");
    const { output } = (await build({
      root: folder,
      configFile: false,
      logLevel: 'error',
      ssr: { noExternal: ['tgcache'], external: ['redis'] },
      build: { ssr: entry, write: false, minify: true },
    })) as Rolldown.RolldownOutput;
    const [{ code, moduleIds }] = output;
    const own = path.join('tgcache', 'dist', 'src', 'client') + path.sep;
    const strange = moduleIds.filter((id) => !id.includes(own) && path.isAbsolute(id));
    expect(strange).toEqual([entry]);
    const program = path.join(folder, 'bundle.mjs');
    writeFileSync(program, code);
    expect(String(execFileSync(process.execPath, [program]))).toBe('function\n');
    const [size, packed] = [code.length, gzipSync(code).length].map((n) => (n / 1024).toFixed(1));
    console.log(`the client library in a bundle: ${size} KiB, ${packed} KiB gzipped`);
  });

  it('starts clusters for tests', async () => {
    const folder = project('testing', []);
    const { names } = await loaded(folder, 'require', 'tgcache/testing');
    expect(names).toEqual(['startLocal']);
  });

  const program = `import { connect } from 'tgcache';
import { codecs, nearCache, type Replica, replica } from 'tgcache';
import { startLocal } from 'tgcache/testing';
export const start = async (): Promise<readonly string[]> => (await startLocal({ nodes: 3 })).urls;
export async function count(): Promise<number> {
  const client = await connect({ servers: ['redis://127.0.0.1:7001'] });
  const set: string | null = await client.set('k', 'v', { EX: 60 });
  return set === null ? 0 : client.incr('n');
}
export async function near(): Promise<Replica<boolean>> {
  const client = await connect({ servers: ['redis://127.0.0.1:7001'] });
  const users = nearCache<{ name: string }>(client, { prefix: 'user:', ttl: '10m' });
  const user = await users.getOrLoad('7', async () => ({ name: 'Ada' }));
  const text: string | undefined = nearCache(client, { codec: codecs.text }).peek(user?.name ?? '');
  const flags = replica<boolean>(client, { prefix: text ?? 'flag:' });
  flags.on('change', ({ key, value }) => [key.length, value === true]);
  return flags;
}
`;

  it('has types for each codec, and for loaders that may find nothing', async () => {
    const typed = `import { codecs, nearCache, type RedisClient, replica } from 'tgcache';
import type { NearCache } from 'tgcache';
import { Packr } from 'msgpackr';
interface User { name: string; born: Date }
declare const client: RedisClient;
declare const findUser: (id: string) => Promise<User | null>;
declare const makeUser: (id: string) => Promise<User>;
const users = nearCache<User>(client, { prefix: 'user:', codec: codecs.rich });
export const flags = replica<boolean>(client, { prefix: 'flag:', codec: codecs.json });
export const packed = replica<User>(client, { codec: codecs.msgpack(new Packr()) });
export const maybe: User | undefined | null = await users.getOrLoad('7', () => findUser('7'));
export const surely: User = await users.getOrLoad('8', () => makeUser('8'));
export const wrapped = <T>(cache: NearCache<T>, load: () => Promise<T>): Promise<T> =>
  cache.getOrLoad('8', load, { ttl: '1m' });
// @ts-expect-error: this codec is for strings only.
nearCache<User>(client, { codec: codecs.text });
// @ts-expect-error: the loader returns something else.
await users.getOrLoad('9', () => 9);
`;
    const folder = project('typed', ['redis', 'msgpackr']);
    const compilation = { module: 'esnext', moduleResolution: 'bundler' };
    expect(await complaintsAbout(folder, typed, compilation)).toBe('');
  });

  it('leaves the package redis to the application, and gives the relay another copy', () => {
    const installed = path.join(project('relay', []), 'node_modules', 'tgcache');
    const read = (...names: string[]) => readFileSync(path.join(installed, ...names), 'utf8');
    const { dependencies } = JSON.parse(read('package.json'));
    expect(Object.keys(dependencies)).not.toContain('redis');
    expect(dependencies['relay-redis']).toMatch(/^npm:redis@/);
    const files = readdirSync(path.join(installed, 'dist', 'bundle'));
    const code = files
      .filter((name) => name.endsWith('.js'))
      .map((name) => read('dist/bundle', name));
    expect(code.join('').match(/(?<=\)\(.)[\w-]*redis(?=.\))/g)).toEqual(['relay-redis']);
  });

  it('can be installed next to an older version of redis', () => {
    const folder = path.join(dir, 'older');
    const { name, version, peerDependencies, peerDependenciesMeta } = JSON.parse(
      readFileSync(path.join(root, 'package.json'), 'utf8'),
    );
    const packages = [
      { name, version, peerDependencies, peerDependenciesMeta },
      { name: 'redis', version: '4.7.1' },
    ];
    for (const each of packages) {
      mkdirSync(path.join(folder, each.name), { recursive: true });
      writeFileSync(path.join(folder, each.name, 'package.json'), JSON.stringify(each));
    }
    mkdirSync(path.join(folder, 'application'));
    writeFileSync(path.join(folder, 'application', 'package.json'), '{}');
    const words = ['install', '--offline', '--install-links', '../redis', '../tgcache'];
    execFileSync('npm', words, { cwd: path.join(folder, 'application'), stdio: 'pipe' });
  });

  it('has types for ES modules and CommonJS', async () => {
    const folder = project('node16', ['redis']);
    const compilation = { module: 'node16', moduleResolution: 'node16' };
    expect(await complaintsAbout(folder, program, compilation)).toBe('');
  });

  it.each([
    { module: 'nodenext', moduleResolution: 'nodenext' },
    { module: 'esnext', moduleResolution: 'bundler' },
    { module: 'commonjs', moduleResolution: 'node10' },
  ])('has types for $module with $moduleResolution', async (compilation) => {
    const folder = project(compilation.moduleResolution, ['redis']);
    expect(await complaintsAbout(folder, program, compilation)).toBe('');
  });

  it.each(['redis', 'ioredis'])('has sound types with %s alone', async (installed) => {
    const folder = project(`only-${installed}`, [installed]);
    const strictest = { module: 'nodenext', moduleResolution: 'nodenext', strictest: true };
    expect(await complaintsAbout(folder, program, strictest)).toBe('');
  });
});
