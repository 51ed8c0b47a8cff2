/**
 * The project's own rules for its source and documents. Biome checks the rules that it can express,
 * such as the globals that the core may not use (see biome.json).
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { projectFiles } from './harness/project-files.js';
import { limitTables } from './harness/set-limits.js';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const codeFolders = ['src', 'cmd', 'bench', 'jepsen-lite', 'test', 'web'];
const lineLengthMax = 100;

interface SourceFile {
  /** From the root of the project, with slashes. */
  readonly name: string;
  readonly text: string;
  readonly tree: ts.SourceFile;
}

type Text = Pick<SourceFile, 'name' | 'text'>;

interface Import {
  /** A package, or a path from the root of the project without its ending. */
  readonly target: string;
  readonly typeOnly: boolean;
}

function listFiles(folder: string, ending: RegExp): string[] {
  return projectFiles(root, folder).filter((name) => ending.test(name));
}

function readText(name: string): Text {
  return { name, text: readFileSync(path.join(root, name), 'utf8') };
}

const parsing = {
  languageVersion: ts.ScriptTarget.ES2022,
  jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
};
const sources: readonly SourceFile[] = codeFolders
  .flatMap((folder) => listFiles(folder, /\.(tsx?|mjs)$/))
  .map((name) => {
    const { text } = readText(name);
    return { name, text, tree: ts.createSourceFile(name, text, parsing, true) };
  });
const documents: readonly Text[] = [
  'README.md',
  ...['docs', ...codeFolders].flatMap((folder) => listFiles(folder, /\.md$/)),
].map(readText);
const inFolder = (...folders: string[]) =>
  sources.filter(({ name }) => folders.some((folder) => name.startsWith(`${folder}/`)));

function importsOf({ name, text, tree }: SourceFile): Import[] {
  // A type can also be imported where it is used.
  const inTypes = [...text.matchAll(/\bimport\('(\.[^']+)'\)\.[A-Z]/g)].map(([, specifier]) => ({
    target: resolveImport(name, specifier!),
    typeOnly: true,
  }));
  const declared = tree.statements.flatMap((statement) => {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) return [];
    const from = statement.moduleSpecifier;
    if (from === undefined || !ts.isStringLiteral(from)) return [];
    return [{ target: resolveImport(name, from.text), typeOnly: isTypeOnly(statement) }];
  });
  return [...declared, ...inTypes];
}

function resolveImport(importer: string, specifier: string): string {
  if (!specifier.startsWith('.')) return specifier;
  return path.posix.join(path.posix.dirname(importer), specifier).replace(/\.js$/, '');
}

function isTypeOnly(statement: ts.ImportDeclaration | ts.ExportDeclaration): boolean {
  if (ts.isExportDeclaration(statement)) return statement.isTypeOnly;
  const clause = statement.importClause;
  if (clause === undefined) return false;
  if (clause.phaseModifier === ts.SyntaxKind.TypeKeyword) return true;
  const bindings = clause.namedBindings;
  if (clause.name !== undefined || bindings === undefined || !ts.isNamedImports(bindings)) {
    return false;
  }
  return bindings.elements.every((element) => element.isTypeOnly);
}

const shared = [
  'src/net/host-port',
  'src/levels',
  'src/limits',
  'src/size-classes',
  'src/agreed-limits',
  'src/errors',
  'src/version',
  // The library can't import server code, so it has the texts that both sides need.
  'src/client/refusal-texts',
];
/** Files of types that all but the core may look at. */
const openTypes = [
  'src/ports',
  'src/log',
  'src/raft/types',
  'src/raft/messages',
  'src/raft/effects',
  'src/runtime/heap',
];
const disk = ['node:fs', 'node:fs/promises', 'node:path', 'node:crypto'];
const sockets = ['src/net/', 'node:net', 'node:tls'];
const formats = [
  'src/move/file-error',
  'src/move/limits',
  'src/resp/',
  'src/statemachine/',
  ...shared,
];

const processHarness = 'test/harness/processes/shared/';

/** Folder to what it may import: a trailing slash means everything below. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  // The files beside the folders. All folders use them, so they stand below all of them.
  'src/': ['pino', 'node:fs', 'node:module', ...shared],
  'src/raft/': ['src/raft/'],
  'src/statemachine/': [
    'src/statemachine/',
    'src/resp/args',
    'src/resp/double-text',
    'src/resp/growing-arrays',
    'src/resp/reply-fields',
    'src/resp/reply-sink',
    ...shared,
  ],
  'src/admin/': [
    'src/admin/',
    'src/certificates/',
    'src/net/',
    'src/resp/',
    'src/settings/',
    'src/group/duration',
    'src/group/findings',
    'src/group/node-reports',
    'src/group/starting-node',
    // The ids that members have in CLUSTER NODES.
    'src/group/nodes',
    'src/storage/backup-format',
    // What `setup` needs to know about a data directory.
    'src/storage/files',
    'src/storage/founding-files',
    'src/storage/identity-file',
    // How much data fits into the memory limit that `setup` chooses.
    'src/node/memory/plan',
    'src/statemachine/api/slots',
    'zod',
    'node:',
    ...shared,
  ],
  // It works on the data directory of a node that does not run.
  'src/admin/restore/': [
    'src/admin/restore/',
    'src/node/',
    'src/group/',
    'src/statemachine/',
    'src/storage/',
    'src/transport/',
    'src/net/',
    'src/resp/',
    'src/settings/',
    'node:crypto',
    'zod',
    'node:stream',
    'node:zlib',
    ...shared,
  ],
  'src/move/': [
    'src/move/',
    'src/admin/',
    'src/client/feed-entries',
    'src/statemachine/',
    'src/net/',
    'src/resp/',
    'src/settings/node-config',
    'zod',
    'node:',
    ...shared,
  ],
  // Nodes load these formats for HTTP, so nothing of the tools may come along.
  'src/move/files/': [...formats, 'src/move/files/', 'src/move/json/', 'src/move/rdb/'],
  'src/move/json/': [...formats, 'src/move/json/'],
  'src/move/rdb/': [...formats, 'src/move/rdb/'],
  'src/move/psync/': [
    'src/move/psync/',
    'src/move/limits',
    'src/move/rdb/targets',
    'src/move/unnamed-file',
    'src/resp/',
    'src/net/',
    'node:',
    ...shared,
  ],
  'src/codec/': ['src/codec/', 'src/raft/types', 'msgpackr', 'node:module', 'node:zlib', ...shared],
  'src/resp/': ['src/resp/', 'redis-parser', ...shared],
  'src/runtime/': ['src/runtime/', 'node:', ...shared],
  'src/storage/': [
    'src/runtime/free-buffers',
    'src/storage/',
    'src/codec/',
    'classic-level',
    'snappyjs',
    'node:module',
    'node:os',
    'node:timers/promises',
    ...disk,
    ...shared,
  ],
  // crypto for the proof of the cluster's secret.
  'src/transport/': ['src/transport/', 'src/codec/', 'node:crypto', ...sockets, ...shared],
  // Which feature may import another one is said in its tsconfig.json, and the compiler checks it.
  'src/features/': [
    'src/features/',
    'src/server/',
    'src/group/',
    'src/statemachine/',
    'src/move/',
    'src/resp/',
    'src/net/',
    'src/settings/',
    'src/storage/',
    'src/node/node-ports',
    'src/runtime/memory-sizes',
    'zod',
    'porter2',
    'node:',
    ...shared,
  ],
  'src/group/': ['src/group/', 'src/resp/', 'src/statemachine/', 'node:crypto', ...shared],
  'src/server/': [
    'src/group/',
    'src/server/',
    'src/settings/prefix-lists',
    'src/settings/settings-access',
    'src/settings/shard-settings',
    'src/runtime/free-buffers',
    'src/runtime/memory-sizes',
    'src/resp/',
    'src/statemachine/',
    'node:crypto',
    'node:os',
    'node:perf_hooks',
    'node:v8',
    ...shared,
  ],
  // The listener for Redis clients. What serves these clients knows no sockets.
  'src/server/resp/': ['src/server/', 'src/group/', 'src/resp/', ...sockets, ...shared],
  'src/settings/': ['src/settings/', 'src/net/', 'yaml', 'zod', 'node:', ...shared],
  'src/net/': ['src/net/', 'src/resp/reply', 'node:', ...shared],
  'src/certificates/': [
    'src/certificates/',
    'src/net/tls/',
    '@peculiar/x509',
    'reflect-metadata',
    'node:crypto',
    'node:net',
  ],
  // It runs in the applications of others: nothing of the server may come along.
  'src/client/': [
    'src/client/',
    'redis',
    'ioredis',
    'node:assert',
    'node:async_hooks',
    'node:crypto',
    'node:diagnostics_channel',
    'node:events',
    'node:fs',
    'node:timers',
    'node:timers/promises',
    'node:url',
    'node:util',
    'node:zlib',
  ],
  // It runs the client library's relay, so it may use the library's internals.
  'src/relay/': [
    'src/relay/',
    'src/admin/',
    'src/client/',
    'pg',
    'node:fs',
    'node:path',
    ...shared,
  ],
  'src/node/': [
    'src/node/',
    'src/group/',
    'src/raft/',
    'src/statemachine/',
    'src/codec/',
    'src/resp/',
    'src/storage/',
    'src/transport/',
    'src/settings/',
    'node:',
    ...shared,
  ],
  'src/assembly/': ['src/', 'node:'],
  // As the client; the nodes are processes of their own.
  'src/testing/': ['src/testing/', 'node:'],
  'web/': ['web/', 'src/group/no-leader', 'preact', 'preact/', 'vite', 'ts-json-schema-generator'],
  'cmd/': [
    'cmd/',
    'commander',
    'node:',
    'src/admin/',
    'src/move/',
    'src/relay/commands',
    'src/settings/',
    'src/log',
    'src/assembly/',
    'src/node/node-host',
    'src/runtime/',
    ...shared,
    // What it prints about findings, certificates and backups, and the files of backups.
    'src/group/duration',
    'src/group/findings',
    'src/group/node-reports',
    'src/certificates/',
    'src/server/acl/user-settings',
    'src/storage/backup-file',
    'src/statemachine/state-machine',
    'src/statemachine/api/keys',
  ],
  // Tests, benchmarks and jepsen-lite all use this harness, so it can't depend on any of them.
  [processHarness]: [
    processHarness,
    'src/admin/client/ask',
    'src/admin/client/info',
    'src/client/clock',
    // A relay reads the handshake to find out which node is calling.
    'src/codec/hello',
    'src/transport/frame',
    'src/statemachine/api/bytes',
    'src/testing/ports',
    'node:',
    'pg',
  ],
  // It tests the program from outside, so it only takes clients, wire formats, types and the random
  // number generator from src.
  'jepsen-lite/': [
    'jepsen-lite/',
    processHarness,
    'src/admin/client/ask',
    'src/admin/client/info',
    'src/client/clock',
    'src/net/resp-client',
    'src/resp/words',
    'src/admin/client/leader-client',
    'commander',
    'src/resp/reply',
    'node:',
    'src/net/host-port',
    'src/statemachine/api/bytes',
    'src/statemachine/api/slots',
    'src/testing/ports',
    // Applications with near caches.
    'src/client/index',
    'ioredis',
    'redis',
  ],
};

/** What codec encodes, it must know the type of. */
const encodedTypes = ['src/resp/args'];

/** Files of a folder, without those of folders in it that have rules of their own. */
function ruledBy(folder: string): SourceFile[] {
  const inner = Object.keys(mayImport).filter(
    (other) => other !== folder && other.startsWith(folder),
  );
  return inFolder(folder.slice(0, -1)).filter(
    ({ name }) => !inner.some((other) => name.startsWith(other)),
  );
}

/** The types of JSON that the console reads too. They know nothing of Node.js. */
const shapes = /^src\/(features\/\w+\/shapes\/|group\/node-reports$)/;

function isAllowed({ target, typeOnly }: Import, folder: string): boolean {
  if (typeOnly && folder === 'web/' && shapes.test(target)) return true;
  if (typeOnly && folder !== 'src/raft/' && openTypes.includes(target)) return true;
  if (typeOnly && folder === 'src/codec/' && encodedTypes.includes(target)) return true;
  return mayImport[folder]!.some((allowed) =>
    allowed.endsWith('/') || allowed.endsWith(':')
      ? target.startsWith(allowed)
      : target === allowed,
  );
}

/** The floors of src/statemachine, from the lowest one up. */
const floors = [
  'limits',
  'bytes',
  'lua',
  'entries',
  'keyspace',
  'specs',
  'payloads',
  'values',
  'scripts',
  'commands',
  'parts',
  'machine',
  'state-machine',
  'api',
];

function ofStateMachine(file: SourceFile): string[] {
  return importsOf(file)
    .map(({ target }) => target)
    .filter((target) => target.startsWith('src/statemachine/'));
}

type Arrow = readonly [from: string, to: string];

/** Returns cycles until no arrow is left that leads into another one, e.g. `a -> b -> a`. */
function cyclesOf(arrows: readonly Arrow[]): string[] {
  const sources = new Set(arrows.map(([from]) => from));
  const targets = new Set(arrows.map(([, to]) => to));
  const left = arrows.filter(([from, to]) => targets.has(from) && sources.has(to));
  if (left.length < arrows.length) return cyclesOf(left);
  if (left.length === 0) return [];
  const next = new Map(left);
  const path: string[] = [];
  let at = left[0]![0];
  for (; !path.includes(at); at = next.get(at)!) path.push(at);
  const cycle = [...path.slice(path.indexOf(at)), at];
  const isNew = ([from, to]: Arrow) => cycle[cycle.indexOf(from) + 1] !== to;
  return [cycle.join(' -> '), ...cyclesOf(left.filter(isNew))];
}

function lineOf(tree: ts.SourceFile, position: number): number {
  return tree.getLineAndCharacterOfPosition(position).line + 1;
}

/** Every node of the tree that `find` gives a complaint for, with its place. */
function complaints(file: SourceFile, find: (node: ts.Node) => string | null): string[] {
  const found: string[] = [];
  const walk = (node: ts.Node): void => {
    const complaint = find(node);
    if (complaint !== null) {
      found.push(`${file.name}:${lineOf(file.tree, node.getStart(file.tree))} ${complaint}`);
    }
    ts.forEachChild(node, walk);
  };
  walk(file.tree);
  return found;
}

describe('imports', () => {
  it.each(Object.keys(mayImport))('requirement 61: %s imports only what it may', (folder) => {
    const wrong = ruledBy(folder).flatMap((file) =>
      importsOf(file)
        .filter((each) => !isAllowed(each, folder))
        .map(({ target, typeOnly }) => `${file.name} -> ${target}${typeOnly ? ' (type)' : ''}`),
    );
    expect(wrong).toEqual([]);
  });

  it.each([
    ['the program', ['src', 'cmd'], /^(test|bench|jepsen-lite)\//],
    ['bench and jepsen-lite', ['bench', 'jepsen-lite'], /^test\/(?!harness\/processes\/shared\/)/],
    ['benchmarks', ['bench'], /^jepsen-lite\//],
  ] as const)('%s import nothing of what judges them', (_, folders, judges) => {
    const wrong = inFolder(...folders).filter((file) =>
      importsOf(file).some(({ target }) => judges.test(target)),
    );
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('only src/runtime sets V8 flags or calls into glibc', () => {
    const users = inFolder('src', 'cmd').filter(({ tree }) =>
      /setFlagsFromString|measureMemory|libc\.so/.test(tree.text),
    );
    expect(new Set(users.map(({ name }) => path.posix.dirname(name)))).toEqual(
      new Set(['src/runtime']),
    );
  });

  it('other tests import only checkers and workloads from jepsen-lite and bench', () => {
    const tools = /(^|\/)(bench|jepsen-lite)\//;
    const checkers = /^jepsen-lite\/(judge|recorder|job-history|search|states)$/;
    const workloads = /^bench\/(hits\/|memory\/|throughput\/stalls\/long-commands$)/;
    // This test runs whole jepsen-lite phases against near caches.
    const runsPhases = 'test/system/client/promise.slow.test.ts';
    const wrong = inFolder('test')
      .filter(({ name }) => !tools.test(name) && name !== runsPhases)
      .flatMap((file) =>
        importsOf(file)
          .map(({ target }) => target)
          .filter(
            (target) => tools.test(target) && !checkers.test(target) && !workloads.test(target),
          )
          .map((target) => `${file.name} -> ${target}`),
      );
    expect(wrong).toEqual([]);
  });

  // Biome has this rule too, but it would then scan the whole project even to check one file.
  it('no files import each other in a cycle, not even for types', () => {
    const files = new Set(sources.map(({ name }) => name));
    const fileOf = (target: string) =>
      ['.ts', '.tsx', '.mjs'].map((ending) => target + ending).find((name) => files.has(name));
    const arrows = inFolder('src', 'cmd', 'web').flatMap((file) =>
      importsOf(file).flatMap(({ target }): Arrow[] => {
        const imported = fileOf(target);
        return imported === undefined ? [] : [[file.name, imported]];
      }),
    );
    expect(arrows.length).toBeGreaterThan(1000);
    expect(cyclesOf(arrows)).toEqual([]);
  });

  /** The part of a path that this many names make: a folder, or a file that is beside folders. */
  const upTo = (names: number) => (file: string) => file.split('/').slice(0, names).join('/');

  it.each([
    ['src', upTo(2)],
    ['src/server', upTo(3)],
    ['src/features', upTo(3)],
    ['src/node', path.posix.dirname],
    ['src/raft', path.posix.dirname],
    ['src/statemachine', path.posix.dirname],
    ['src/admin', upTo(3)],
    ['src/move', upTo(3)],
  ] as const)('the folders in %s do not import each other in a cycle', (within, folderOf) => {
    const arrows = inFolder(within).flatMap((file) =>
      importsOf(file)
        .filter(({ target }) => target.startsWith(`${within}/`) && target !== `${within}/limits`)
        .map(({ target }): Arrow => [folderOf(file.name), folderOf(target)]),
    );
    expect(cyclesOf(arrows.filter(([from, to]) => from !== to))).toEqual([]);
  });

  it('each floor of the state machine imports only from those below it', () => {
    const floorOf = (file: string) => floors.indexOf(file.split('/')[2]!.replace(/\.ts$/, ''));
    const files = inFolder('src/statemachine');
    expect(files.map(({ name }) => name).filter((name) => floorOf(name) < 0)).toEqual([]);
    const wrong = files.flatMap((file) =>
      ofStateMachine(file)
        .filter((target) => floorOf(target) > floorOf(file.name))
        .map((target) => `${file.name} -> ${target}`),
    );
    expect(wrong).toEqual([]);
  });

  it('the program uses the state machine through at most 20 entry files', () => {
    const entries = ['src/statemachine/state-machine.ts'];
    entries.push(...inFolder('src/statemachine/api').map(({ name }) => name));
    expect(entries.length).toBeLessThanOrEqual(20);
    const wrong = inFolder('src', 'cmd')
      .filter(({ name }) => !name.startsWith('src/statemachine/'))
      .flatMap((file) =>
        ofStateMachine(file)
          .filter((target) => !entries.includes(`${target}.ts`))
          .map((target) => `${file.name} -> ${target}`),
      );
    expect(wrong).toEqual([]);
  });

  it('the types of JSON import only each other', () => {
    const wrong = inFolder('src')
      .filter(({ name }) => shapes.test(name.replace(/\.ts$/, '')))
      .filter((file) => importsOf(file).some(({ target }) => !shapes.test(target)));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('only value-types.ts, and commands that need the type itself, know a type of values', () => {
    const commands = 'src/statemachine/commands';
    const list = `${commands}/value-types.ts`;
    const folders = sources
      .filter(({ name }) => name === list)
      .flatMap(importsOf)
      .map(({ target }) => path.posix.dirname(target))
      .filter((folder) => folder.startsWith(`${commands}/`));
    expect(folders.length).toBeGreaterThan(4);
    // These return strings with the log position, which the state machine does not know, and wait
    // for entries of streams.
    const needType = ['changes/get-and-unchanged', 'changes/xread', 'waiting/blocking-xread'].map(
      (name) => `src/features/${name}.ts`,
    );
    // Search reads the fields of hashes and documents.
    needType.push('src/features/search/documents.ts');
    // SORT stores a list.
    needType.push(`${commands}/sort.ts`);
    const entry = 'src/statemachine/api/typed-reads';
    const isOfType = (file: string) => file === entry || folders.includes(path.posix.dirname(file));
    const wrong = inFolder('src')
      .filter(({ name }) => ![list, `${entry}.ts`, ...needType].includes(name))
      .filter(({ name }) => path.posix.dirname(path.posix.dirname(name)) !== commands)
      .filter((file) => importsOf(file).some(({ target }) => isOfType(target)));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('a running node loads no more files, because an upgrade may have replaced them', () => {
    // The assembly runs at the start, and the tools are no part of a node.
    const others = /^src\/(assembly|admin)\//;
    const find = (node: ts.Node): string | null => {
      if (!ts.isCallExpression(node) || node.expression.kind !== ts.SyntaxKind.ImportKeyword) {
        return null;
      }
      const [target] = node.arguments;
      return target !== undefined && ts.isStringLiteral(target) && target.text.startsWith('.')
        ? `loads ${target.text}`
        : null;
    };
    const files = inFolder('src').filter(({ name }) => !others.test(name));
    expect(files.flatMap((file) => complaints(file, find))).toEqual([]);
  });

  it('each file of src is used by the program or by users of the package', () => {
    const { text: exported } = readText('package.json');
    const imported = new Set([
      ...inFolder('src', 'cmd', 'web').flatMap((file) => importsOf(file).map((i) => i.target)),
      ...[...exported.matchAll(/"\.\/dist\/(src\/.*)\.js"/g)].map(([, file]) => file),
      // The commands load these when they need them.
      'src/assembly/restore-from',
      'src/assembly/start-node',
      'src/runtime/process-heap',
      // Processes of their own.
      'src/testing/keeper',
      'src/net/io/io-process',
    ]);
    const unused = inFolder('src').filter(({ name }) => !imported.has(name.replace(/\.ts$/, '')));
    expect(unused.map(({ name }) => name).filter((name) => !name.endsWith('.d.ts'))).toEqual([]);
  });

  it('src exports no function, class or constant that only tests use', () => {
    const counts = new Map<string, number>();
    for (const { text } of sources.filter(({ name }) => !name.startsWith('test/'))) {
      for (const word of text.match(/\w+/g) ?? []) counts.set(word, (counts.get(word) ?? 0) + 1);
    }
    const declared = /(?<=^export (?:async )?(?:function\*?|class|const) )\w+/gm;
    const names = inFolder('src')
      .filter(({ name }) => !name.startsWith('src/testing/'))
      .flatMap(({ text }) => text.match(declared) ?? []);
    expect(names.filter((name) => counts.get(name) === 1)).toEqual([]);
  });
});

describe('limits', () => {
  const program = inFolder('src', 'cmd');
  const tables = program.filter(({ name }) => /\/(agreed-)?limits\.ts$/.test(name));
  const namesIn = ({ text }: Text) => text.match(/(?<=^ {2})\w+(?=: )/gm)!;
  const ownerOf = (file: string) => /^(cmd|src\/(features\/)?[^/]+)/.exec(file)![0];

  /** Returns the limits of a file for which the folders that use them are not as expected. */
  function misplaced(table: Text, isRight: (folders: Set<string>) => boolean): string[] {
    const importers = program.filter((file) =>
      importsOf(file).some(({ target }) => `${target}.ts` === table.name),
    );
    return namesIn(table).filter((limit) => {
      const word = new RegExp(`\\b${limit}\\b`);
      const users = importers.filter(({ text }) => word.test(text));
      return !isRight(new Set(users.map(({ name }) => ownerOf(name))));
    });
  }

  it('src/limits.ts has only those that several folders share', () => {
    expect(misplaced(readText('src/limits.ts'), (folders) => folders.size > 1)).toEqual([]);
  });

  it('a folder has only those that it uses', () => {
    const wrong = tables
      .filter(({ name }) => path.posix.dirname(name) !== 'src')
      .flatMap((table) => misplaced(table, (folders) => folders.has(ownerOf(table.name))));
    expect(wrong).toEqual([]);
  });

  it('each has a name of its own, by which tests can change it', () => {
    const known = new Set(limitTables.flatMap((table) => Object.keys(table)));
    expect(tables.flatMap(namesIn).sort()).toEqual([...known].sort());
  });
});

describe('pure folders', () => {
  const pure = inFolder('src/raft', 'src/statemachine');

  it('are joined by server/ and features/ in being given a clock and randomness', () => {
    const ofProcess = /^(Date\.now|Math\.random|performance\.now|process\.hrtime|new Date\(\))$/;
    const functions = /^(set(Timeout|Interval|Immediate)|random(Bytes|Fill|Int|UUID))$/;
    const find = (node: ts.Node): string | null => {
      const isUse = ts.isPropertyAccessExpression(node) || ts.isNewExpression(node);
      if (isUse && ofProcess.test(node.getText())) return node.getText();
      return ts.isIdentifier(node) && functions.test(node.text) ? node.text : null;
    };
    const files = inFolder('src/server', 'src/group', 'src/features');
    expect(files.flatMap((file) => complaints(file, find))).toEqual([]);
  });

  it('keep no state in modules', () => {
    const wrong = pure.flatMap(({ name, tree }) =>
      tree.statements
        .filter(ts.isVariableStatement)
        .filter(({ declarationList }) => (declarationList.flags & ts.NodeFlags.Const) === 0)
        .map((statement) => `${name}:${lineOf(tree, statement.getStart(tree))}`),
    );
    expect(wrong).toEqual([]);
  });
});

describe('sizes', () => {
  it(`lines have at most ${lineLengthMax} characters`, () => {
    const wrong = sources.flatMap(({ name, text }) =>
      text
        .split('\n')
        .flatMap((line, at) => (line.length > lineLengthMax ? [`${name}:${at + 1}`] : [])),
    );
    expect(wrong).toEqual([]);
  });
});

describe('habits', () => {
  const own = 'test/tidy.isolated.test.ts';

  it('no test is singled out, skipped or retried', () => {
    const pattern = /\b(it|test|describe|context)\.(only|skip|todo|skipIf|runIf)\b|\bretry: \d/;
    const wrong = inFolder('test').filter(({ name, text }) => name !== own && pattern.test(text));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('LevelDB is opened in one place, because its defaults change the data', () => {
    const places = [...inFolder('src'), ...inFolder('cmd')].flatMap(({ name, text }) =>
      [...text.matchAll(/new ClassicLevel/g)].map(() => name),
    );
    expect(places).toEqual(['src/storage/leveldb/leveldb-database.ts']);
  });

  it('nothing is left to be done later', () => {
    const pattern = /\b(TODO|FIXME|XXX)\b/;
    const wrong = sources.filter(({ name, text }) => name !== own && pattern.test(text));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('each file of src and cmd begins with what it is responsible for', () => {
    const wrong = inFolder('src', 'cmd').filter(({ text }) => !/^(#!.*\n)?\/\*\*/.test(text));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('no file names a path of the machine it was written on', () => {
    const machine = new RegExp(['work', 'root', 'home', 'Users'].map((d) => `/${d}/`).join('|'));
    const texts = [...sources, ...documents, ...['package.json', '.ci/run'].map(readText)];
    const wrong = texts.filter(({ name, text }) => name !== own && machine.test(text));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('package-lock.json names no registry', () => {
    expect(readFileSync(path.join(root, 'package-lock.json'), 'utf8')).not.toMatch(/"resolved"/);
  });
});

describe('documents', () => {
  const { text: readme } = readText('README.md');

  it('test/README.md shows a scenario that runs', () => {
    const text = (name: string) => readFileSync(path.join(root, name), 'utf8');
    const [, shown] = /```ts\n(.+?)```/s.exec(text('test/README.md'))!;
    expect(text('test/cluster/example.test.ts')).toContain(shown);
  });

  it('the README gives the two commands', () => {
    expect(readme).toContain('npm start');
    expect(readme).toContain('npm test');
  });

  it('the index lists each page of the manual', () => {
    const { text } = readText('docs/README.md');
    const pages = listFiles('docs', /(?<!README)\.md$/).map((name) => name.slice('docs/'.length));
    expect(pages.filter((name) => !text.includes(`](${name})`))).toEqual([]);
  });

  it('docs/reference/errors.md quotes messages as the program prints them', () => {
    const program = inFolder('src', 'cmd')
      .map(({ text }) => text)
      .join('\n')
      // A long message is written in several parts.
      .replace(/['"`] \+\s*['"`]/g, '');
    const { text } = readText('docs/reference/errors.md');
    const quoted = [...text.matchAll(/^\| ([^|]*)/gm)].flatMap(([, cell]) =>
      [...cell!.matchAll(/`([^`]+)`/g)].flatMap(([, message]) => message!.split('...')),
    );
    const parts = quoted.map((part) => part.trim().replace(/^[A-Z]+ /, ''));
    expect(parts.filter((part) => !program.includes(part))).toEqual([]);
  });

  it("each directory is listed in src/ARCHITECTURE.md, or in its parent's README", () => {
    const src = path.join(root, 'src');
    const isListed = (directory: string) => {
      const [top, inner] = directory.split(path.sep);
      if (inner === undefined) {
        return readText('src/ARCHITECTURE.md').text.includes(`| \`${top}/\` |`);
      }
      const { text } = readText(`src/${top}/README.md`);
      return new RegExp(`\\| \\[?\`${inner}/`).test(text);
    };
    const directories = readdirSync(src, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ parentPath, name }) => path.relative(src, path.join(parentPath, name)))
      .filter((directory) => directory.split(path.sep).length <= 2);
    expect(directories.filter((directory) => !isListed(directory))).toEqual([]);
  });

  it('show only JavaScript that Node 20 knows', () => {
    const manual = [...documents, ...listFiles('examples', /\.(md|mjs)$/).map(readText)];
    const wrong = manual.filter(({ text }) => /\bawait using\b/.test(text));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('no text names a document that is not here', () => {
    const wrong = [...sources, ...documents].flatMap(({ name, text }) =>
      [...text.matchAll(/(?<![\w./-])[\w./-]*\w\.md\b/g)]
        .filter(([document]) => !isHere(document, name))
        .map(([document]) => `${name}: ${document}`),
    );
    expect(wrong).toEqual([]);
  });

  it('no document names a source file that is not here', () => {
    const wrong = documents.flatMap(({ name, text }) =>
      [...text.matchAll(/`(?:\.\.\/)*([\w./-]+\.(?:ts|mjs))`/g)]
        .filter(([, file]) => !sources.some((source) => `/${source.name}`.endsWith(`/${file}`)))
        .map(([, file]) => `${name}: ${file}`),
    );
    expect(wrong).toEqual([]);
  });

  it('links lead to files and headings that are here', () => {
    const examples = listFiles('examples', /\.md$/).map(readText);
    const wrong = [...documents, ...examples].flatMap(({ name, text }) =>
      [...text.matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)]
        .filter(([, file, heading]) => !leadsSomewhere(name, file!, heading))
        .map(([link]) => `${name}: ${link}`),
    );
    expect(wrong).toEqual([]);
  });

  /** Named from the folder of the text, as in a link, or from the root of the project. */
  function isHere(document: string, from: string): boolean {
    // The texts in test/docs/reference become the pages in docs/reference.
    const folder = path.posix.dirname(from).replace('test/docs/reference', 'docs/reference');
    const beside = path.posix.join(folder, document);
    return [beside, document].some((each) => existsSync(path.join(root, each)));
  }

  function leadsSomewhere(from: string, file: string, heading: string | undefined): boolean {
    const target = file === '' ? from : path.posix.join(path.posix.dirname(from), file);
    if (!existsSync(path.join(root, target))) return false;
    return heading === undefined || headingsOf(readText(target).text).includes(heading);
  }

  /** As a link names them: lower case, dashes for spaces, nothing else but letters and digits. */
  function headingsOf(text: string): string[] {
    return [...text.matchAll(/^#+ (.+)$/gm)].map(([, title]) =>
      title!
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
    );
  }
});
