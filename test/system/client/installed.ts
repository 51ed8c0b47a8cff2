/**
 * What an application sees of the installed package: `import`, `require` and the types, in a folder
 * whose node_modules hold tgcache and packages of the application. `.ci/install.mjs` uses it too,
 * for packages that npm has installed.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const compiler = path.join(
  path.dirname(createRequire(import.meta.url).resolve('typescript/package.json')),
  'bin',
  'tsc',
);

/** What the package gives, and all files that were loaded for it. */
export interface Loaded {
  readonly names: string[];
  readonly files: string[];
}

const tellLoaded = `
const files = Object.keys(require.cache);
const names = Object.keys(library).filter((name) => name !== '__esModule').sort();
console.log(JSON.stringify({ names, files }));
`;

/** `name` is what stands in the import, such as `tgcache`. */
export async function loaded(project: string, way: 'import' | 'require', name: string) {
  const program = path.join(project, way === 'import' ? 'loads.mjs' : 'loads.cjs');
  const start =
    way === 'import'
      ? `import * as namespace from '${name}';
import { createRequire } from 'node:module';
const require = createRequire(import.meta.url);
const { default: _, 'module.exports': __, ...library } = namespace;`
      : `const library = require('${name}');`;
  writeFileSync(program, start + tellLoaded);
  // Jest and others cannot `require` ES modules.
  const words = ['--no-experimental-require-module', program];
  const { stdout, stderr } = await run(process.execPath, words, { cwd: project });
  if (stderr !== '') throw new Error(`${way} of ${name} says: ${stderr}`);
  return JSON.parse(stdout) as Loaded;
}

/** How an application is compiled: `module` and `moduleResolution`. */
export interface Compilation {
  readonly module: string;
  readonly moduleResolution: string;
  /** Types of all packages are checked too, which takes long. */
  readonly strictest?: boolean;
}

/**
 * Compiles `program` as an application would, once as an ES module and once as CommonJS; the
 * complaints of the compiler, if any.
 */
export async function complaintsAbout(
  project: string,
  program: string,
  { module, moduleResolution, strictest = false }: Compilation,
): Promise<string> {
  const types = ['module', 'commonjs'];
  for (const type of types) {
    mkdirSync(path.join(project, type), { recursive: true });
    writeFileSync(path.join(project, type, 'package.json'), JSON.stringify({ type }));
    writeFileSync(path.join(project, type, 'program.ts'), program);
  }
  const compilerOptions = {
    module,
    moduleResolution,
    target: 'es2022',
    lib: ['es2022', 'esnext.disposable'],
    strict: true,
    skipLibCheck: !strictest,
    noEmit: true,
    types: ['node'],
    ignoreDeprecations: '6.0',
  };
  const files = types.map((type) => `${type}/program.ts`);
  writeFileSync(path.join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  try {
    await run(process.execPath, [compiler, '-p', project]);
    return '';
  } catch (error) {
    return (error as { stdout: string }).stdout || String(error);
  }
}
