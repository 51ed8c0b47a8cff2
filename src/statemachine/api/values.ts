/** For code that reads values, finds their types, or sends them in pieces. */
export {
  levelOfValue,
  typeNamed,
  typeOfCode,
  typeOfDump,
  typeOfKind,
  typeOfValue,
  valueTypes,
} from '../commands/value-types.js';
export { HeldValue } from '../keyspace/state/streamed-reads.js';
export { isProtectedIn, isTree } from '../keyspace/trees/collection.js';
export { ListItems } from '../keyspace/trees/list-items.js';
export { SET_CODE, SetItems } from '../keyspace/trees/set-items.js';
export type { StreamId } from '../keyspace/trees/stream-ids.js';
export { StreamItems } from '../keyspace/trees/stream-items.js';
export { HeldReply } from '../specs/held-reply.js';
export { invalidCursor, parseCursor } from '../values/scan-options.js';
export {
  countKeys,
  type KeyTest,
  replyKeys,
  replyRange,
  sendStreamed,
} from '../values/streamed-replies.js';
export type { GroupProgress, Members, ValueType, Words } from '../values/value-type.js';
