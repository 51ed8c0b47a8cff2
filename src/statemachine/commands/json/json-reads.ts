/** The commands that read documents. */
import { latin1Bytes } from '../../bytes/latin1.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { chargeOf } from '../../keyspace/trees/item-tree.js';
import type { KeyspaceSpec } from '../../specs/command-spec.js';
import { limitedRead } from '../../specs/reply-limit.js';
import { oneKey, readSpec, withKeyUses } from '../../specs/spec-helpers.js';
import {
  type Answer,
  answering,
  byProtocol,
  type Call,
  described,
  jsonCode,
  noPath,
  notOfKind,
  type Opened,
  required,
  textAnswer,
} from './json-call.js';
import { compact, type Layout, type Shown } from './json-text.js';
import type { Kind } from './packed.js';
import { type JsonLocation, locationOf } from './pages.js';
import type { Path } from './path-syntax.js';
import type { Reader } from './reader.js';
import { areEqual } from './selection.js';
import {
  expanded,
  type Format,
  formatNamed,
  nameAnswer,
  respAnswer,
  wrongFormat,
} from './structures.js';
import { replyText } from './text-reply.js';
import { Refusal, stepsOfText } from './work.js';

/** Maximum length of the options INDENT, NEWLINE and SPACE. */
const LAYOUT_BYTES_MAX = 1024;

function jsonAnswer(
  call: Call,
  { record, document }: Opened,
  shown: Shown,
  layout: Layout,
): Answer {
  const { keyspace } = call.context;
  return (reply) => {
    // Reopen the document, because JSON.MGET may have opened others in the meantime.
    keyspace.openTree(record, document);
    const length = replyText({ keyspace, document, shown, layout }, reply);
    // Charge a calling script now, before JSON.MGET writes the next document.
    reply.worked?.(stepsOfText(length));
  };
}

/**
 * Parses JSON.GET's arguments, in which anything other than an option is a path. The default path
 * is the root, `.`.
 */
function getOptions(call: Call): { paths: Path[]; layout: Layout; format: Format | null } {
  const { args } = call;
  const found = { paths: [] as Path[], layout: compact, format: null as Format | null };
  for (let at = 2; at < args.count; at++) {
    // Every option has at least five letters. Paths that start with `$` or `.` sort before 'A'
    // (0x41), so they are ruled out without creating a string.
    const isWord = args.length(at) >= 5 && args.bytes[args.start(at)]! >= 0x41;
    const option = isWord ? args.text(at, 9).toLowerCase() : '';
    if (option === 'noescape') continue;
    if (option !== 'format' && !Object.hasOwn(compact, option)) found.paths.push(call.path(at));
    else if (++at === args.count) throw call.wrongArity('json.get');
    else if (args.length(at) > LAYOUT_BYTES_MAX) {
      throw new Refusal(`ERR ${option.toUpperCase()} has at most ${LAYOUT_BYTES_MAX} bytes`);
    } else if (option === 'format') found.format = formatNamed(args.text(at));
    else found.layout = { ...found.layout, [option]: args.text(at) };
    if (found.format === 'STRINGS') throw new Refusal(wrongFormat);
  }
  if (found.paths.length === 0) found.paths.push(call.path(args.count));
  return found;
}

/** If there are several paths, those with wrong syntax are left out, as in Redis. */
function shownBy(opened: Opened, paths: readonly Path[]): Shown {
  const isLegacy = paths.every((path) => path.isLegacy);
  if (paths.length === 1) return isLegacy ? opened.first(paths[0]!) : opened.select(paths[0]!);
  const shown = new Map<Uint8Array, JsonLocation | readonly JsonLocation[]>();
  for (const path of new Map(paths.map((each) => [each.text, each])).values()) {
    const locations = opened.trySelect(path);
    if (locations === null) continue;
    shown.set(
      latin1Bytes(path.text),
      isLegacy ? required(locations[0] ?? null, noPath) : locations,
    );
  }
  return shown;
}

function get(call: Call): Answer {
  const { paths, layout, format } = getOptions(call);
  const opened = call.read();
  if (opened === null) return null;
  if (format === null || format === 'STRING') {
    return jsonAnswer(call, opened, shownBy(opened, paths), layout);
  }
  const answerOf = (location: JsonLocation) => expanded(opened.reader, location, format, layout);
  const answers = paths.map((path) => (opened.trySelect(path) ?? []).map(answerOf));
  return byProtocol(
    (reply) => reply.error('ERR FORMAT argument is not supported on RESP2'),
    answers,
  );
}

function multipleGet(call: Call): Answer {
  const { args, context } = call;
  const path = call.path(args.count - 1);
  return Array.from({ length: args.count - 2 }, (_, nth) => {
    const record = context.find(args, 1 + nth);
    const opened = call.open(
      record !== ABSENT && context.keyspace.typeOf(record) === jsonCode ? record : ABSENT,
    );
    const locations = opened?.trySelect(path);
    const shown = path.isLegacy ? locations?.[0] : locations;
    return shown ? jsonAnswer(call, opened!, shown, compact) : null;
  });
}

function type(call: Call): Answer {
  const [path, opened] = [call.path(2), call.read()];
  let answer: Answer = null;
  if (opened !== null) {
    const locations = path.isLegacy ? (opened.trySelect(path) ?? []) : opened.select(path);
    const kinds = locations.map(({ kind }) => textAnswer(kind));
    answer = path.isLegacy ? (kinds[0] ?? null) : kinds;
  }
  return byProtocol(answer, [answer]);
}

/** Configures a read for one kind of value. Redis's errors differ from command to command. */
interface KindRead {
  readonly kind: Kind;
  readonly answerOf: (location: JsonLocation, reader: Reader) => Answer;
  /** The error if a legacy path selects a value of another kind. */
  readonly otherKind: string;
  /** True if the answer is null when a legacy path selects nothing. */
  readonly mayBeMissing: boolean;
  /** The error for a JSONPath if there is no such key. */
  readonly noKey?: string;
}

function readKind({ kind, answerOf, otherKind, mayBeMissing, noKey }: KindRead) {
  return (call: Call): Answer => {
    const path = call.path(2);
    const opened = path.isLegacy ? call.read() : required(call.read(), noKey);
    if (opened === null) return null;
    const answer = (location: JsonLocation) =>
      location.kind === kind ? answerOf(location, opened.reader) : null;
    if (!path.isLegacy) return opened.select(path).map(answer);
    const first = mayBeMissing ? opened.trySelect(path)?.[0] : opened.first(path);
    return first === undefined ? null : required(answer(first), otherKind);
  };
}

const countOf = ({ count }: JsonLocation) => count;

function namesOf(object: JsonLocation, reader: Reader): Answer {
  const names: Answer[] = [];
  reader.forEach(object, (member) => names.push(nameAnswer(reader, member)));
  return names;
}

function arrayIndex(call: Call): Answer {
  const { count } = call.args;
  const path = call.path(2);
  const [start, stop] = [count > 4 ? call.integer(4) : 0, count > 5 ? call.integer(5) : 0];
  if (count > 6) throw call.wrongArity('json.arrindex');
  const wanted = locationOf(call.value(3));
  const opened = required(call.read(), noPath);
  const { reader } = opened;
  const indexIn = (array: JsonLocation): number | null => {
    if (array.kind !== 'array') return null;
    const length = array.count;
    const from = Math.max(0, start < 0 ? length + start : Math.min(start, length - 1));
    const end = stop <= 0 ? length + stop : Math.min(stop, length);
    let element: JsonLocation | null = null;
    for (let index = from; index < end; index++) {
      element = element === null ? reader.element(array, index) : reader.nextElement(element);
      if (areEqual(reader, element, wanted, 'strict')) return index;
    }
    return -1;
  };
  if (!path.isLegacy) return opened.select(path).map(indexIn);
  return required(indexIn(opened.first(path)), notOfKind('array'));
}

function resp(call: Call): Answer {
  const [path, opened] = [call.path(2), call.read()];
  if (opened === null) return null;
  const answerOf = (location: JsonLocation) => respAnswer(opened.reader, location);
  return path.isLegacy ? answerOf(opened.first(path)) : opened.select(path).map(answerOf);
}

/** Returns what a value counts towards maxmemory. */
function memoryOf({ document, reader }: Opened, location: JsonLocation): number {
  if (location.parent === null) return document.tree.charge;
  let bytes = location.end - location.at;
  reader.work.add(4 * location.weight);
  for (let nth = 0; nth < location.weight; nth++) {
    const { start, end } = document.page(location.rank + nth);
    bytes += chargeOf(end - start);
  }
  return bytes;
}

function debug(call: Call): Answer {
  const { args } = call;
  if (args.is(1, 'HELP')) {
    const lines = [
      'MEMORY <key> [path] - reports memory usage',
      `HELP${' '.repeat(16)}- this message`,
    ];
    return lines.map(textAnswer);
  }
  if (!args.is(1, 'MEMORY')) throw new Refusal('ERR unknown subcommand - try `JSON.DEBUG HELP`');
  if (args.count < 3) throw call.wrongArity('json.debug');
  const [path, opened] = [call.path(3), call.read(2)];
  if (opened === null) return path.isLegacy ? 0 : [];
  if (path.isLegacy) return memoryOf(opened, opened.first(path));
  return opened.select(path).map((location) => memoryOf(opened, location));
}

type Described = Parameters<typeof readSpec>[3];

function spec(
  opcode: number,
  name: string,
  arity: number,
  more: Described,
  read: (call: Call) => Answer,
) {
  const complexity = 'O(N) for the values that the path visits';
  const all = { ...described, complexity, syntax: 'key [path]', ...more };
  const limited = limitedRead('streamedPieceBytes', answering('jsonReadStepsMax', read));
  return readSpec(opcode, `json.${name}`, arity, all, limited);
}

/** The shared options of the reads that return a value's length. */
const counted = { answerOf: countOf, mayBeMissing: false };
const [noArray, noObject] = [`${noPath} or not an array`, `${noPath} or not an object`];

export const jsonReads: readonly KeyspaceSpec[] = [
  spec(
    400,
    'get',
    -2,
    {
      summary: 'Reads a document, or the values at some paths, as JSON text.',
      syntax: 'key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]',
    },
    get,
  ),
  spec(
    401,
    'mget',
    -3,
    {
      keys: { first: 1, last: -2, step: 1 },
      summary: 'Returns the values at one path in several documents.',
      syntax: 'key [key ...] path',
    },
    multipleGet,
  ),
  spec(402, 'type', -2, { summary: 'Returns the types of values in a document.' }, type),
  spec(
    403,
    'strlen',
    -2,
    { summary: 'Returns the lengths of strings in a document.' },
    readKind({ ...counted, kind: 'string', otherKind: notOfKind('string') }),
  ),
  spec(
    404,
    'arrlen',
    -2,
    { summary: 'Returns the lengths of arrays in a document.' },
    readKind({ ...counted, kind: 'array', otherKind: noArray }),
  ),
  spec(
    405,
    'objlen',
    -2,
    { summary: 'Counts the properties of objects in a document.' },
    readKind({
      kind: 'object',
      answerOf: countOf,
      mayBeMissing: true,
      otherKind: notOfKind('object'),
      noKey: noObject,
    }),
  ),
  spec(
    406,
    'objkeys',
    -2,
    { summary: 'Lists the property names of objects in a document.' },
    readKind({ kind: 'object', answerOf: namesOf, mayBeMissing: true, otherKind: noObject }),
  ),
  spec(
    407,
    'arrindex',
    -4,
    {
      summary: 'Returns the first position of a value in arrays of a document.',
      syntax: 'key path value [start [stop]]',
    },
    arrayIndex,
  ),
  spec(
    408,
    'resp',
    -2,
    { summary: 'Reads the values at a path as nested RESP arrays instead of JSON text.' },
    resp,
  ),
  spec(
    409,
    'debug',
    -2,
    {
      keys: withKeyUses({ ...oneKey, first: 2, last: 2 }, 'RO'),
      summary: 'With MEMORY, returns how many bytes the values at a path use.',
      syntax: 'MEMORY key [path]',
    },
    debug,
  ),
];
