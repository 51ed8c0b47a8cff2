/**
 * Bundles the compiled program, because a node starts much faster from a few files than from
 * hundreds. cmd/bundle.ts decides whether the bundle is used. Run this after the compiler:
 *
 *   node cmd/build-bundle.mjs
 *
 * Dependencies are left out of the bundle, so that projects that install tgcache control their
 * versions. The exception is zod, whose files would otherwise take a third of the start-up time.
 */
import { copyFileSync, mkdirSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const ownDist = fileURLToPath(new URL('../dist', import.meta.url));

const bundledPackage = 'zod';
/**
 * The relay's copy of redis is installed under another name. Under its own, it would hide an
 * application's copy from the library in this package.
 */
const aliases = { redis: 'relay-redis' };
/** Import these globals explicitly, because each access calls a getter that V8 can't optimize. */
const inject = { Buffer: ['buffer', 'Buffer'], performance: ['perf_hooks', 'performance'] };

/** Returns whether the bundle imports this module instead of containing it. */
function isExternal(id) {
  return !id.startsWith('.') && !path.isAbsolute(id) && id !== bundledPackage;
}

/**
 * A plugin that makes `import.meta.url` keep pointing at each module's original compiled file,
 * because modules use it to locate other files.
 */
function keepUrls(directory) {
  return {
    name: 'keep-urls',
    transform: {
      filter: { code: 'import.meta.url' },
      handler: (code, id) => {
        const relativePath = path
          .relative(directory, id)
          .split(path.sep)
          .map(encodeURIComponent)
          .join('/');
        const url = `new URL(${JSON.stringify(relativePath)}, import.meta.url).href`;
        return { code: code.replaceAll('import.meta.url', () => url), map: null };
      },
    },
  };
}

/** Bundles the compiled files in `dist`, unless the bundle there is up to date. */
export async function buildBundle(given = ownDist) {
  // The bundler resolves symbolic links, and our relative paths must agree with its paths.
  const dist = realpathSync(given);
  const { Bundle } = await import(pathToFileURL(path.join(ownDist, 'cmd', 'bundle.js')).href);
  if (new Bundle(dist).isUpToDate()) return;
  const directory = path.join(dist, 'bundle');
  const { rolldown } = await import('rolldown');
  const build = await rolldown({
    input: { program: path.join(dist, 'cmd', 'program.js') },
    platform: 'node',
    external: isExternal,
    plugins: [keepUrls(directory)],
    transform: { inject },
  });
  // Node.js compiles the files faster without comments and indentation. Names stay as they are, for
  // stack traces.
  const minify = { compress: false, mangle: false };
  const { output } = await build.generate({
    dir: directory,
    format: 'esm',
    sourcemap: true,
    paths: aliases,
    minify,
  });
  await build.close();
  // Delete the entry point first, which disables the bundle. Otherwise an interrupted build could
  // leave a stale bundle without files.json, which would pass for an installed package's bundle.
  rmSync(path.join(directory, 'program.js'), { force: true });
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const write = (name, text) => writeFileSync(path.join(directory, name), text);
  const chunks = output.filter(({ type }) => type === 'chunk');
  // Skip the bundler's virtual modules, which aren't files.
  const modules = chunks.flatMap(({ moduleIds }) => moduleIds).filter((id) => path.isAbsolute(id));
  const files = [...modules, fileURLToPath(import.meta.url)];
  const license = new URL(`../node_modules/${bundledPackage}/LICENSE`, import.meta.url);
  copyFileSync(license, path.join(directory, `${bundledPackage}.license`));
  const times = files.map((file) => [path.relative(dist, file), statSync(file).mtimeMs]);
  // Write files.json first, because a bundle without it is always assumed to be up to date.
  write('files.json', JSON.stringify(Object.fromEntries(times)));
  // Write the entry point last, so that a node that starts meanwhile never loads a partial bundle.
  for (const { fileName, code, map } of chunks.sort((a, b) => a.isEntry - b.isEntry)) {
    write(`${fileName}.map`, JSON.stringify({ ...map, sourcesContent: undefined }));
    write(fileName, code);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildBundle();
