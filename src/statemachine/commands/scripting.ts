/**
 * Implements EVAL, FCALL and their variants, and the SCRIPT and FUNCTION subcommands that read or
 * change replicated state.
 */

import { Level } from '../../levels.js';
import { Args } from '../../resp/args.js';
import {
  type FieldValue,
  fieldsOf,
  setOf,
  writeFields,
  writeValue,
} from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { globMatches } from '../bytes/glob.js';
import { latin1Bytes } from '../bytes/latin1.js';
import { parseInt64 } from '../bytes/numbers.js';
import { sizes } from '../lua/sizes.js';
import { DumpWriter, dumpedLength, isDump, openDump } from '../payloads/dump-format.js';
import { FunctionIndex, type FunctionInfo } from '../scripts/function-index.js';
import { libraryNameIn, type ReadLibrary } from '../scripts/functions.js';
import type { Given } from '../scripts/script-args.js';
import { scriptsOf } from '../scripts/scripts.js';
import type {
  ApplyContext,
  CommandFlag,
  KeySpec,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
  SpecBase,
  WriteSpec,
} from '../specs/command-spec.js';
import { noCheck, noKeys, notAnInteger, withFullShape } from '../specs/spec-helpers.js';

const trailerBytes = 10;

/** The index of the `numkeys` argument. */
const countAt = 2;

const scriptKeys: KeySpec = { first: 3, last: -1, step: 1, countAt, allOrNone: true };
const flags: readonly CommandFlag[] = [
  'noscript',
  'stale',
  'skip_monitor',
  'no_mandatory_keys',
  'movablekeys',
];

type Described = Pick<SpecBase, 'name' | 'arity' | 'summary' | 'syntax'> & Partial<SpecBase>;

function base(described: Described): SpecBase {
  return {
    flags,
    acl: ['slow', 'scripting'],
    keys: scriptKeys,
    group: 'scripting',
    since: '2.6.0',
    level: Level.scripts,
    complexity: 'Set by the work that the script does.',
    ...described,
  };
}

function keysError(args: Args, isFunction: boolean): string | null {
  const count = parseInt64(args.bytes, args.start(countAt), args.end(countAt));
  if (count === null) return isFunction ? 'ERR Bad number of keys provided' : notAnInteger;
  if (count > args.count - 3) return "ERR Number of keys can't be greater than number of args";
  return count < 0 ? "ERR Number of keys can't be negative" : null;
}

/**
 * Collects the script's KEYS and ARGV. If they exceed the memory budget, only their size is
 * returned, because the script will fail before its first step.
 */
function givenIn({ keyspace }: ReadContext, args: Args): Given {
  let bytes = 0;
  // Besides its bytes, each argument counts as much memory as a field of a Lua table.
  for (let at = countAt + 1; at < args.count; at++) bytes += sizes.field + args.length(at);
  if (bytes > keyspace.budget.bytesLeft) return { keys: [], values: [], bytes };
  const count = Number(parseInt64(args.bytes, args.start(countAt), args.end(countAt)));
  const valuesAt = countAt + 1 + count;
  const keys = textsBetween(args, countAt + 1, valuesAt);
  return { keys, values: textsBetween(args, valuesAt, args.count), bytes };
}

function textsBetween(args: Args, from: number, end: number): string[] {
  const texts = new Array<string>(end - from);
  for (let at = from; at < end; at++) texts[at - from] = args.text(at);
  return texts;
}

/** Runs a script or function. */
type Run = (
  context: ReadContext,
  writes: ApplyContext | null,
  args: Args,
  reply: ReplySink,
) => void;

/**
 * Returns true if the script lookup must give the same result on every node. That includes a
 * read-only script in the log, such as an EVALSHA_RO in a transaction. Running it uses up random
 * numbers and memory, which affects later writes, so nodes would diverge if only some of them found
 * it.
 */
function isShared({ isApplied, level }: ReadContext, writes: ApplyContext | null): boolean {
  return writes !== null || (isApplied && level >= Level.storedScriptsInLoggedReads);
}

const evaluate: Run = (context, writes, args, reply) => {
  const script = scriptsOf(context).load(args, 1, isShared(context, writes) ? 'cached' : 'local');
  if (typeof script === 'string') return reply.error(script);
  scriptsOf(context).run(script, givenIn(context, args), context, writes, reply);
};

const evaluateKnown: Run = (context, writes, args, reply) => {
  const scripts = scriptsOf(context);
  // A script from EVAL_RO may only be known to this node, so only an unshared lookup may find it.
  const script = scripts.find(scripts.shaAt(args, 1), !isShared(context, writes));
  if (typeof script === 'string') return reply.error(script);
  scripts.run(script, givenIn(context, args), context, writes, reply);
};

const call: Run = (context, writes, args, reply) =>
  scriptsOf(context).call(args.text(1), givenIn(context, args), context, writes, reply);

/** Creates the spec of a command whose script may write. */
function writing(
  opcode: number,
  described: Described & Pick<WriteSpec, 'isQuick'>,
  run: Run,
): WriteSpec {
  const { isQuick, ...shown } = described;
  return withFullShape({
    kind: 'write',
    opcode,
    ...base(shown),
    ...(isQuick && { isQuick }),
    check: (args) => keysError(args, run === call),
    apply: (context, args, reply) => run(context, context, args, reply),
  });
}

function reading(opcode: number, described: Described, run: Run): ReadSpec {
  const spec = base(described);
  return withFullShape({
    kind: 'read',
    opcode,
    ...spec,
    flags: ['readonly', ...spec.flags],
    keys: { ...spec.keys, uses: ['RO access'] },
    since: '7.0.0',
    read: (context, args, reply) => {
      const error = keysError(args, run === call);
      if (error !== null) reply.error(error);
      else run(context, null, args, reply);
    },
  });
}

const callSyntax = 'numkeys [key [key ...]] [arg [arg ...]]';

export const scriptCommands: readonly KeyspaceSpec[] = [
  writing(
    130,
    {
      name: 'eval',
      arity: -3,
      summary: 'Runs a Lua script atomically.',
      syntax: `script ${callSyntax}`,
      isQuick: (args, scripts) => scripts.isQuick(args, 1),
    },
    evaluate,
  ),
  writing(
    131,
    {
      name: 'evalsha',
      arity: -3,
      summary: 'Runs a cached Lua script, given its hash.',
      syntax: `sha1 ${callSyntax}`,
      isQuick: (args, scripts) => scripts.isQuickSha(args, 1),
    },
    evaluateKnown,
  ),
  reading(
    132,
    {
      name: 'eval_ro',
      arity: -3,
      summary: 'Runs a Lua script that may only read.',
      syntax: `script ${callSyntax}`,
    },
    evaluate,
  ),
  reading(
    133,
    {
      name: 'evalsha_ro',
      arity: -3,
      summary: 'Like EVALSHA, for scripts that only read.',
      syntax: `sha1 ${callSyntax}`,
    },
    evaluateKnown,
  ),
  writing(
    134,
    {
      name: 'fcall',
      arity: -3,
      since: '7.0.0',
      summary: 'Runs a function from a loaded library.',
      syntax: `function ${callSyntax}`,
    },
    call,
  ),
  reading(
    135,
    {
      name: 'fcall_ro',
      arity: -3,
      summary: 'Runs a function that may only read.',
      syntax: `function ${callSyntax}`,
    },
    call,
  ),
];

function withoutLast(args: Args): Args {
  const rest = new Args();
  rest.reset(args.bytes);
  for (let at = 0; at < args.count - 1; at++) rest.push(args.start(at), args.end(at));
  return rest;
}

/**
 * Creates the variant of a command for users with restricted permissions. It takes the user's ACL
 * rules as an extra final argument.
 */
function asUser(spec: KeyspaceSpec): KeyspaceSpec {
  const opcode = spec.opcode + asUserOpcodes;
  const within = (context: ReadContext, args: Args, run: (rest: Args) => void) => {
    const scripts = scriptsOf(context);
    const stored = args.text(args.count - 1);
    scripts.rights = scripts.host.rightsOf(stored, context.isApplied, context.level);
    try {
      run(withoutLast(args));
    } finally {
      scripts.rights = null;
    }
  };
  if (spec.kind === 'read') {
    const read: ReadSpec['read'] = (context, args, reply) =>
      within(context, args, (rest) => spec.read(context, rest, reply));
    return { ...spec, opcode, read };
  }
  return {
    ...spec,
    opcode,
    check: (args, at) => spec.check(withoutLast(args), at),
    apply: (context, args, reply) =>
      within(context, args, (rest) => spec.apply(context, rest, reply)),
  };
}

/** The opcode of a command's variant for restricted users is higher by this much. */
const asUserOpcodes = 20;

export const scriptsAsUser: ReadonlyMap<string, KeyspaceSpec> = new Map(
  scriptCommands.map((spec) => [spec.name, asUser(spec)]),
);

/** Describes a subcommand of SCRIPT or FUNCTION. */
function sub(container: 'script' | 'function', described: Described): SpecBase {
  const shared = { container, keys: noKeys, flags: ['noscript'], complexity: 'O(1)' } as const;
  return base({ since: container === 'script' ? '2.6.0' : '7.0.0', ...shared, ...described });
}

/** Creates the spec of a SCRIPT or FUNCTION subcommand that changes replicated state. */
function changing(
  opcode: number,
  spec: SpecBase,
  check: WriteSpec['check'],
  apply: WriteSpec['apply'],
): WriteSpec {
  // Redis treats scripts as a cache and libraries as data.
  const changesData = spec.container === 'function';
  const aclOverride = changesData ? ({ acl: ['write', ...spec.acl] } as const) : {};
  const allFlags = changesData ? (['write', ...spec.flags] as const) : spec.flags;
  return { kind: 'write', opcode, ...spec, ...aclOverride, flags: allFlags, check, apply };
}

/** Checks the arguments of FLUSH [ASYNC | SYNC]. */
function checkFlush(args: Args, container: string): string | null {
  if (args.count > 3) return wrongCount('flush', container);
  if (args.count === 2 || args.is(2, 'SYNC') || args.is(2, 'ASYNC')) return null;
  const only = container === 'SCRIPT' ? 'only support' : 'only supports';
  return `ERR ${container} FLUSH ${only} SYNC|ASYNC option`;
}

function wrongCount(name: string, container: string): string {
  const what = `unknown subcommand or wrong number of arguments for '${name}'`;
  return `ERR ${what}. Try ${container} HELP.`;
}

function storeLibrary(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { functions, store } = scriptsOf(context);
  const read = functions.read(args.text(args.count - 1));
  if (typeof read === 'string') return reply.error(read);
  const { name } = read.library;
  const replaces = context.level >= Level.repeatedReplace ? args.count > 3 : args.count === 4;
  if (store.library(name) !== null && !replaces) {
    return reply.error(`ERR Library '${name}' already exists`);
  }
  // Writing a snapshot copies all libraries' sources. Refuse this library if those copies would
  // then exceed the memory limit of one command.
  const bytes = store.libraryBytesWith([read.library], 'keep-others');
  if (!context.keyspace.budget.admits(0, bytes, reply)) return;
  functions.add(read);
  reply.text(name);
}

function checkLoad(args: Args): string | null {
  for (let at = 2; at < args.count - 1; at++) {
    if (!args.is(at, 'REPLACE')) return `ERR Unknown option given: ${args.printed(at)}`;
  }
  return null;
}

/** Marks a library in a dump. As in Redis, its value is the source. */
const libraryKind = 245;

function dumpLibraries(context: ReadContext, reply: ReplySink): void {
  const parts = scriptsOf(context).store.allLibraries.flatMap(({ source }, at) => {
    const bytes = latin1Bytes(source);
    const kind = at === 0 ? [] : [Uint8Array.of(libraryKind)];
    return [...kind, dumpedLength(bytes.length), bytes];
  });
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = parts.length === 0 ? new Uint8Array(0) : Uint8Array.of(libraryKind);
  const payload = new DumpWriter(head, length);
  const all = [payload.head, ...parts.map((part) => payload.add(part)), payload.finish()];
  const bytes = new Uint8Array(payload.length);
  let at = 0;
  for (const part of all) {
    bytes.set(part, at);
    at += part.length;
  }
  reply.bulk(bytes, 0, bytes.length);
}

/** Returns the sources in a dump, or an error text if the payload is not valid. */
function sourcesIn(payload: Uint8Array): readonly string[] | string {
  const damaged = 'ERR DUMP payload version or checksum are wrong';
  if (!isDump(payload)) return damaged;
  const sources: string[] = [];
  const reader = openDump(payload);
  // A dump without libraries has only the RDB version and the checksum.
  if (payload.length === trailerBytes) return sources;
  for (let kind: number | null = reader.kind; kind !== null; kind = reader.nextByte()) {
    if (kind !== libraryKind) return 'ERR given type is not a function';
    const source = reader.string();
    if (source === null) return 'ERR failed loading the given functions payload';
    sources.push(Array.from(source, (byte) => String.fromCharCode(byte)).join(''));
  }
  return sources;
}

const policies = ['APPEND', 'REPLACE', 'FLUSH'] as const;

/**
 * Returns an error text if a name would exist twice once the `restored` libraries have replaced
 * their namesakes among the `existing` ones.
 */
function findClash(restored: readonly ReadLibrary[], existing: FunctionIndex): string | null {
  const libraryNames = new Set<string>();
  for (const { library } of restored) {
    if (libraryNames.has(library.name)) return `ERR Library '${library.name}' already exists`;
    libraryNames.add(library.name);
  }
  const taken = new Set<string>();
  for (const { compiled } of restored) {
    const names = [...compiled.loaded!.functions.keys()];
    for (const name of names) {
      const other = existing.find(name);
      const isKept = other !== null && !libraryNames.has(other.library.name);
      if (isKept || taken.has(name.toLowerCase())) return `ERR Function ${name} already exists`;
    }
    for (const name of names) taken.add(name.toLowerCase());
  }
  return null;
}

/** Restores either all libraries of a dump or none. */
function restoreLibraries(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { functions, store } = scriptsOf(context);
  const policy = args.count === 3 ? 'APPEND' : policies.find((word) => args.is(3, word));
  const sources = sourcesIn(new Uint8Array(args.view(2)));
  if (typeof sources === 'string') return reply.error(sources);
  // These are the existing functions, with whose names the restored ones must not clash.
  const others = policy === 'FLUSH' ? new FunctionIndex() : functions.index;
  const checksFinalNames = context.level >= Level.finalFunctionNames;
  const libraries: ReadLibrary[] = [];
  for (const source of sources) {
    const name = libraryNameIn(source);
    if (policy === 'APPEND' && name !== null && store.library(name) !== null) {
      return reply.error(`ERR Library ${name} already exists`);
    }
    const library = functions.read(source, checksFinalNames ? new FunctionIndex() : others);
    if (typeof library === 'string') return reply.error(library);
    libraries.push(library);
  }
  const clash = checksFinalNames ? findClash(libraries, others) : null;
  if (clash !== null) return reply.error(clash);
  const added = libraries.map(({ library }) => library);
  const bytes = store.libraryBytesWith(added, policy === 'FLUSH' ? 'drop-others' : 'keep-others');
  if (!context.keyspace.budget.admits(0, bytes, reply)) return;
  if (policy === 'FLUSH') functions.flush();
  for (const library of libraries) functions.add(library);
  reply.ok();
}

interface ListOptions {
  pattern: string | null;
  withCode: boolean;
}

function listOptions(args: Args): ListOptions | string {
  const found: ListOptions = { pattern: null, withCode: false };
  for (let at = 2; at < args.count; at++) {
    if (!found.withCode && args.is(at, 'WITHCODE')) found.withCode = true;
    else if (found.pattern === null && args.is(at, 'LIBRARYNAME')) {
      at++;
      if (at >= args.count) return 'ERR library name argument was not given';
      found.pattern = args.text(at);
    } else return `ERR Unknown argument ${args.printed(at)}`;
  }
  return found;
}

function listLibraries(context: ReadContext, args: Args, reply: ReplySink): void {
  const options = listOptions(args);
  if (typeof options === 'string') return reply.error(options);
  const { store, functions } = scriptsOf(context);
  const { pattern, withCode } = options;
  const ignoresCase = !context.isApplied || context.level >= Level.functionListIgnoresCase;
  const bytesOf = (text: string) => latin1Bytes(ignoresCase ? text.toLowerCase() : text);
  const wanted = store.allLibraries.filter(({ name }) => {
    return pattern === null || globMatches(bytesOf(pattern), bytesOf(name));
  });
  const libraries = wanted.map(({ name, source }) =>
    fieldsOf({
      library_name: name,
      engine: 'LUA',
      functions: functions.index.ofLibrary(name).map(fieldsOfFunction),
      library_code: withCode ? source : undefined,
    }),
  );
  writeValue(reply, libraries);
}

function fieldsOfFunction({ name, description, flags: functionFlags }: FunctionInfo): FieldValue {
  return fieldsOf({
    name,
    description: description ?? ((reply) => reply.nil()),
    flags: setOf(functionFlags.map((flag) => (reply) => reply.simple(flag))),
  });
}

function replyStats(context: ReadContext, reply: ReplySink): void {
  const { store, functions } = scriptsOf(context);
  const counts = { libraries_count: store.libraryCount, functions_count: functions.index.size };
  writeFields(reply, {
    // No command runs at the same time as a script, so there is never a running one to report.
    running_script: (each) => each.nil(),
    engines: fieldsOf({ LUA: fieldsOf(counts) }),
  });
}

export const scriptSubcommands: readonly KeyspaceSpec[] = [
  changing(
    136,
    sub('script', {
      name: 'load',
      arity: 3,
      summary: 'Caches a Lua script on all nodes, and returns its hash.',
      syntax: 'script',
    }),
    noCheck,
    (context, args, reply) => {
      const loaded = scriptsOf(context).load(args, 2, 'loaded');
      if (typeof loaded === 'string') reply.error(loaded);
      else reply.text(loaded.sha);
    },
  ),
  changing(
    137,
    sub('script', {
      name: 'flush',
      arity: -2,
      summary: 'Empties the script cache on all nodes.',
      syntax: '[ASYNC | SYNC]',
    }),
    (args) => checkFlush(args, 'SCRIPT'),
    (context, _args, reply) => {
      scriptsOf(context).flush();
      reply.ok();
    },
  ),
  {
    kind: 'read',
    opcode: 138,
    ...sub('script', {
      name: 'exists',
      arity: -3,
      summary: 'Checks which of these script hashes are cached.',
      syntax: 'sha1 [sha1 ...]',
    }),
    read: (context, args, reply) => {
      reply.array(args.count - 2);
      for (let at = 2; at < args.count; at++) {
        reply.integer(scriptsOf(context).store.find(args.text(at).toLowerCase()) !== null ? 1 : 0);
      }
    },
  },
  changing(
    139,
    sub('function', {
      name: 'load',
      arity: -3,
      flags: ['noscript', 'denyoom'],
      summary: 'Loads a function library on all nodes.',
      syntax: '[REPLACE] function-code',
    }),
    checkLoad,
    storeLibrary,
  ),
  changing(
    140,
    sub('function', {
      name: 'delete',
      arity: 3,
      summary: 'Unloads one function library.',
      syntax: 'library-name',
    }),
    noCheck,
    (context, args, reply) => {
      if (scriptsOf(context).functions.remove(args.text(2))) reply.ok();
      else reply.error('ERR Library not found');
    },
  ),
  changing(
    141,
    sub('function', {
      name: 'flush',
      arity: -2,
      summary: 'Unloads every function library.',
      syntax: '[ASYNC | SYNC]',
    }),
    (args) => checkFlush(args, 'FUNCTION'),
    (context, _args, reply) => {
      scriptsOf(context).functions.flush();
      reply.ok();
    },
  ),
  changing(
    142,
    sub('function', {
      name: 'restore',
      arity: -3,
      flags: ['noscript', 'denyoom'],
      summary: 'Loads the libraries that FUNCTION DUMP saved.',
      syntax: 'serialized-value [FLUSH | APPEND | REPLACE]',
    }),
    (args) => {
      if (args.count > 4) return wrongCount('restore', 'FUNCTION');
      if (args.count === 3 || (args.count === 4 && policies.some((word) => args.is(3, word)))) {
        return null;
      }
      return 'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.';
    },
    restoreLibraries,
  ),
  {
    kind: 'read',
    opcode: 143,
    ...sub('function', {
      name: 'list',
      arity: -2,
      summary: 'Describes the loaded libraries.',
      syntax: '[LIBRARYNAME library-name-pattern] [WITHCODE]',
    }),
    read: listLibraries,
  },
  {
    kind: 'read',
    opcode: 144,
    ...sub('function', {
      name: 'dump',
      arity: 2,
      summary: 'Saves the libraries for FUNCTION RESTORE.',
      syntax: '',
    }),
    read: (context, _args, reply) => dumpLibraries(context, reply),
  },
  {
    kind: 'read',
    opcode: 145,
    ...sub('function', {
      name: 'stats',
      arity: 2,
      summary: 'Counts the loaded libraries and functions.',
      syntax: '',
    }),
    read: (context, _args, reply) => replyStats(context, reply),
  },
];
