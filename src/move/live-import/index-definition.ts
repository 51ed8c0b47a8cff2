/**
 * Reconstructs FT.CREATE arguments from an FT.INFO reply, so that a search index can be copied.
 * Unknown options are passed through, so that the cluster rejects the index and explains why.
 */
import type { Reply } from '../../resp/reply.js';

/** Returns a text with one character per byte. */
export const textOf = (reply: Reply | undefined) =>
  Buffer.isBuffer(reply) ? reply.toString('latin1') : String(reply);

export const listOf = (reply: Reply | undefined): readonly Reply[] =>
  Array.isArray(reply) ? reply : [];

function pairsOf(reply: Reply | undefined): (readonly [string, Reply | undefined])[] {
  const list = listOf(reply);
  return list.flatMap((name, at) => (at % 2 === 0 ? [[textOf(name), list[at + 1]] as const] : []));
}

/** Maps FT.INFO's option names to FT.CREATE's, where they differ by more than letter case. */
const renamed = new Map([
  ['key_type', 'ON'],
  ['prefixes', 'PREFIX'],
  ['default_score', 'SCORE'],
  ['default_language', 'LANGUAGE'],
  ['stopwords_list', 'STOPWORDS'],
  ['data_type', 'TYPE'],
]);

function optionOf([name, value]: readonly [string, Reply | undefined]): string[] {
  if (value === undefined || (name === 'indexes_all' && textOf(value) === 'false')) return [];
  const values = Array.isArray(value) ? [value.length, ...value] : [value];
  return [renamed.get(name) ?? name.toUpperCase(), ...values.map(textOf)];
}

/**
 * Converts a field such as `identifier $.title attribute title type TEXT ...` to its part of
 * SCHEMA.
 */
function fieldOf(attribute: Reply): string[] {
  const [, path = '', , name = '', , type = '', ...rest] = listOf(attribute).map(textOf);
  if (type !== 'VECTOR') return [path, 'AS', name, type, ...rest];
  // If the algorithm is missing, this phrase is passed instead, so that the cluster rejects the
  // index as it does for any unknown algorithm.
  const [, algorithm = 'that FT.INFO does not report', ...others] = rest;
  const options = pairsOf(others).flatMap(optionOf);
  const flags = others.slice(options.length);
  return [path, 'AS', name, type, algorithm, String(options.length), ...options, ...flags];
}

export function definitionIn(info: Reply): string[] {
  const parts = new Map(pairsOf(info));
  return [
    ...pairsOf(parts.get('index_definition')).flatMap(optionOf),
    ...listOf(parts.get('index_options')).map(textOf),
    ...optionOf(['stopwords_list', parts.get('stopwords_list')]),
    'SCHEMA',
    ...listOf(parts.get('attributes')).flatMap(fieldOf),
  ];
}
