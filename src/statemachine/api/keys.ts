/** For code that reads keys or listens to their changes. */
export type { NextKey } from '../keyspace/eviction/eviction-preview.js';
export { Keyspace } from '../keyspace/keyspace.js';
export type { StreamedView } from '../keyspace/keyspace-view.js';
export { DATABASES_MAX } from '../keyspace/records/databases.js';
export { isImposed } from '../keyspace/records/deadline.js';
export type {
  CommandName,
  DatabaseEvent,
  EventClass,
  KeyListener,
  MemberListener,
  Removal,
} from '../keyspace/records/key-listener.js';
export { ABSENT, KEY_BYTES_MAX, Protection } from '../keyspace/records/record-table.js';
export { AHEAD_MAX } from '../keyspace/state/key-prefetcher.js';
export {
  describeDatabase,
  hasLapsed,
  hasRelay,
  isTentative,
  type RelayDeadline,
} from '../keyspace/state/relay-deadlines.js';
export type { RelayMistake } from '../keyspace/state/relay-mistakes.js';
