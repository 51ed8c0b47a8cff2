/**
 * Parses the arguments of FT.CREATE after the name. Each node parses the stored arguments again, so
 * a release that accepts more of them needs a level, and none may accept fewer.
 */
import { checkPath, type KeyType } from '../documents.js';
import { SearchError, shown, unsupported } from '../search-error.js';
import type { Metric } from '../store/vectors.js';
import { Arguments, badArgument } from './arguments.js';
import { defaultStopWords, lowerCase } from './words.js';

/** The first byte of a term has the number of its field, and one further bit. */
const FIELDS_MAX = 128;
const PREFIXES_MAX = 64;
const DIMENSIONS_MAX = 32_768;
const DEFINITION_BYTES_MAX = 32 * 1024;

/** The flags of each type, in the order of FT.INFO. */
const flagsByType = {
  TEXT: ['SORTABLE', 'UNF', 'NOSTEM', 'NOINDEX', 'WITHSUFFIXTRIE'],
  TAG: ['CASESENSITIVE', 'SORTABLE', 'UNF', 'NOINDEX', 'WITHSUFFIXTRIE'],
  NUMERIC: ['SORTABLE', 'UNF', 'NOINDEX'],
  VECTOR: [],
} as const;
const lackingFlags = ['PHONETIC', 'INDEXEMPTY', 'INDEXMISSING'];
/** These tune a graph or its memory. An exact scan has no use for them. */
const tunings = ['M', 'EF_CONSTRUCTION', 'EF_RUNTIME', 'EPSILON', 'INITIAL_CAP', 'BLOCK_SIZE'];

type FieldType = keyof typeof flagsByType;
type Flag = (typeof flagsByType)[FieldType][number];

export interface VectorShape {
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly dimensions: number;
  readonly metric: Metric;
  readonly tuning: ReadonlyMap<string, number>;
}

export interface Field {
  readonly name: string;
  /** The field of a hash, or a path in a document. */
  readonly path: string;
  readonly type: FieldType;
  readonly flags: readonly Flag[];
  readonly weight: number;
  /** Empty if a value is one tag. */
  readonly separator: string;
  /** Null unless the type is VECTOR. */
  readonly vector: VectorShape | null;
  /** The first byte of its terms. Alone, it is the term of rows with several numbers. */
  readonly mark: string;
  /** The first byte of its terms that are stems of other words. */
  readonly stemMark: string;
}

export interface Definition {
  readonly keyType: KeyType;
  readonly prefixes: readonly string[];
  readonly stopWords: ReadonlySet<string>;
  readonly fields: ReadonlyMap<string, Field>;
}

export function sortsInLowerCase({ flags }: Field): boolean {
  return flags.includes('SORTABLE') && !flags.includes('UNF');
}

export function parseDefinition(words: readonly string[]): Definition {
  if (words.join(' ').length > DEFINITION_BYTES_MAX) {
    throw new SearchError(`ERR a definition has at most ${DEFINITION_BYTES_MAX} bytes`);
  }
  const args = new Arguments(words);
  let keyType: KeyType = 'HASH';
  let prefixes: readonly string[] = [];
  let stopWords = defaultStopWords;
  while (!args.takes('SCHEMA')) {
    if (!args.hasMore) throw new SearchError('No schema found');
    if (args.takes('ON')) keyType = args.choice('ON', ['HASH', 'JSON']);
    else if (args.takes('PREFIX')) prefixes = args.list('PREFIX').all;
    else if (args.takes('STOPWORDS'))
      stopWords = new Set(args.list('STOPWORDS').all.map(lowerCase));
    else if (args.takes('LANGUAGE')) args.choice('LANGUAGE', ['ENGLISH']);
    else if (!args.takes('SCORE')) throw args.unknown('FT.CREATE');
    else if (args.number('SCORE') !== 1) throw unsupported('a SCORE other than 1');
  }
  if (prefixes.length > PREFIXES_MAX) throw unsupported(`more than ${PREFIXES_MAX} prefixes`);
  if (!args.hasMore) throw new SearchError('Fields arguments are missing');
  const fields = new Map<string, Field>();
  while (args.hasMore) {
    if (fields.size === FIELDS_MAX) throw unsupported(`more than ${FIELDS_MAX} fields`);
    const field = parseField(args, keyType, fields.size);
    const { name } = field;
    if (fields.has(name)) throw new SearchError(`Duplicate field in schema - ${shown(name)}`);
    fields.set(name, field);
  }
  return { keyType, prefixes: prefixes.length === 0 ? [''] : prefixes, stopWords, fields };
}

function parseField(args: Arguments, keyType: KeyType, number: number): Field {
  const path = args.text('SCHEMA');
  const name = args.takes('AS') ? args.text('AS') : path;
  const type = args.choice('the field type', ['TEXT', 'TAG', 'NUMERIC', 'VECTOR']);
  if (keyType === 'JSON' && !checkPath(path).isSingle && type === 'VECTOR') {
    throw unsupported(`several vectors in one field, as in ${path}`);
  }
  const vector = type === 'VECTOR' ? parseVector(args) : null;
  const allowed: readonly Flag[] = flagsByType[type];
  const given = new Set<Flag>();
  let [weight, separator] = [1, keyType === 'HASH' ? ',' : ''];
  for (;;) {
    const flag = allowed.find((each) => args.takes(each));
    if (flag !== undefined) given.add(flag);
    else if (type === 'TEXT' && args.takes('WEIGHT')) weight = args.number('WEIGHT');
    else if (type === 'TAG' && args.takes('SEPARATOR')) separator = args.text('SEPARATOR');
    else break;
  }
  const lacking = lackingFlags.find((each) => args.takes(each));
  if (lacking !== undefined) throw unsupported(lacking);
  if (separator.length > 1) throw badArgument('SEPARATOR', 'it must be a single character');
  // Redis sorts these as they are, and reports that.
  const isUnchanged = type === 'NUMERIC' || keyType === 'JSON' || given.has('CASESENSITIVE');
  if (given.has('SORTABLE') && isUnchanged) given.add('UNF');
  const flags = allowed.filter((flag) => given.has(flag));
  const [mark, stemMark] = [String.fromCharCode(number), String.fromCharCode(FIELDS_MAX + number)];
  return { name, path, type, flags, weight, separator, vector, mark, stemMark };
}

function parseVector(outer: Arguments): VectorShape {
  const algorithm = outer.choice('the vector algorithm', ['FLAT', 'HNSW']);
  const args = outer.list('VECTOR');
  const tuning = new Map<string, number>();
  let [type, dimensions] = ['', 0];
  let metric: Metric | null = null;
  while (args.hasMore) {
    if (args.takes('TYPE')) type = args.choice('the vector type', ['FLOAT32']);
    else if (args.takes('DIM')) dimensions = args.count('DIM');
    else if (args.takes('DISTANCE_METRIC')) {
      metric = args.choice('DISTANCE_METRIC', ['COSINE', 'IP', 'L2']);
    } else {
      const name = args.choice('the vector attribute', tunings);
      tuning.set(name, args.number(name));
    }
  }
  if (type === '' || metric === null || dimensions < 1 || dimensions > DIMENSIONS_MAX) {
    throw badArgument('VECTOR', `it needs TYPE, DISTANCE_METRIC and a DIM up to ${DIMENSIONS_MAX}`);
  }
  return { algorithm, dimensions, metric, tuning };
}
