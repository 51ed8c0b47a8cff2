/**
 * For commands that read strings, streams, hashes or JSON without going through the log. For
 * example, search reads hashes and JSON documents in their stored formats, and XREAD on a change
 * feed, which presents key changes as a stream, parses the same options as on a real stream.
 */

export { HashStrings, hashCode } from '../commands/hashes/hash-values.js';
export { ByteBuffer } from '../commands/json/byte-buffer.js';
export { jsonCode } from '../commands/json/json-call.js';
export { compact, TextWriter } from '../commands/json/json-text.js';
export { numberAt } from '../commands/json/packed.js';
export {
  Document,
  type JsonLocation,
  locationOf,
  Page,
} from '../commands/json/pages.js';
export { Path } from '../commands/json/path-syntax.js';
export { Reader } from '../commands/json/reader.js';
export { Selection } from '../commands/json/selection.js';
export { textOf } from '../commands/json/text-reply.js';
export { Refusal, Work } from '../commands/json/work.js';
export {
  feedOf,
  isFeed,
  type ReadOptions,
  readOptionsIn,
} from '../commands/streams/read-options.js';
export { replyNews, startOfRead } from '../commands/streams/stream-reads.js';
export { checkPosition, isUnchangedSince } from '../commands/strings/guarded-fills.js';
export { replyStrings } from '../commands/strings/strings.js';
export { HashItems } from '../keyspace/trees/hash-items.js';
