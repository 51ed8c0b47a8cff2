/** For code that reads values, finds their types, or sends them in pieces. */
export {
  typeNamed,
  typeOfCode,
  typeOfDump,
  // Finds a type by its type byte in Redis's RDB format.
  typeOfKind,
  typeOfValue,
  valueTypes,
} from '../commands/value-types.js';
// A frozen view of a value, which a reply can read while the key changes.
export { HeldValue } from '../keyspace/state/streamed-reads.js';
// Every value except a string is a tree. isProtectedIn() says whether a tree protects its key.
export { isProtectedIn, isTree } from '../keyspace/trees/collection.js';
export { ListItems } from '../keyspace/trees/list-items.js';
export type { StreamId } from '../keyspace/trees/stream-ids.js';
export { StreamItems } from '../keyspace/trees/stream-items.js';
// Buffers and measures a reply while its command may still be undone.
export { HeldReply } from '../specs/held-reply.js';
export { invalidCursor, parseCursor } from '../values/scan-options.js';
export {
  countKeys,
  type KeyTest,
  replyKeys,
  replyRange,
  sendStreamed,
} from '../values/streamed-replies.js';
// `Words` is a command with its arguments, and `GroupProgress` describes a consumer group.
export type { GroupProgress, Members, ValueType, Words } from '../values/value-type.js';
