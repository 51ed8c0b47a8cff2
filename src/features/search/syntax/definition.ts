/**
 * Parses the FT.CREATE arguments that follow the index name. Every node parses the stored arguments
 * again, so accepting new syntax requires a new cluster level, and no release may reject syntax
 * that an earlier one accepted.
 */
import { checkPath, type KeyType } from '../documents.js';
import { FIELDS_MAX, type Field } from '../fields/field.js';
import { GeoField } from '../fields/geo.js';
import { NumericField } from '../fields/numeric.js';
import { TagField } from '../fields/tag.js';
import { TextField } from '../fields/text.js';
import { VectorField } from '../fields/vector.js';
import { SearchError, shown, unsupported } from '../search-error.js';
import { Meter } from '../store/pages.js';
import { Arguments } from './arguments.js';
import { defaultStopWords, lowerCase } from './words.js';

const PREFIXES_MAX = 64;
const DEFINITION_BYTES_MAX = 32 * 1024;

const fieldTypes = {
  TEXT: TextField,
  TAG: TagField,
  NUMERIC: NumericField,
  GEO: GeoField,
  VECTOR: VectorField,
};
const typeNames = Object.keys(fieldTypes) as (keyof typeof fieldTypes)[];

export interface Definition {
  readonly keyType: KeyType;
  readonly prefixes: readonly string[];
  readonly stopWords: ReadonlySet<string>;
  readonly fields: ReadonlyMap<string, Field>;
}

/** The returned fields hold no data yet. `meter` accounts for their memory as they fill. */
export function parseDefinition(words: readonly string[], meter = new Meter()): Definition {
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
    const path = args.text('SCHEMA');
    const name = args.takes('AS') ? args.text('AS') : path;
    const Type = fieldTypes[args.choice('the field type', typeNames)];
    if (keyType === 'JSON') checkPath(path);
    const field = new Type({ name, path, number: fields.size, keyType, stopWords, meter }, args);
    if (fields.has(name)) throw new SearchError(`Duplicate field in schema - ${shown(name)}`);
    fields.set(name, field);
  }
  return { keyType, prefixes: prefixes.length === 0 ? [''] : prefixes, stopWords, fields };
}
