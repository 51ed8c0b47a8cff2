/** For code that reads or writes the payloads of DUMP, which RDB files contain too. */
export { newerParts, releasedConsumer } from '../keyspace/trees/stream-groups.js';
export { nameOfFields } from '../keyspace/trees/stream-producers.js';
export {
  dumpedLength,
  dumpedString,
  dumpedTime,
  dumpOf,
  footerBytes,
  kindOf,
  kindOfDump,
  openDump,
  valkeyKinds,
} from '../payloads/dump-format.js';
export { DumpReader } from '../payloads/dump-reader.js';
export { moduleIdBytes, moduleKind, moduleTypeIn } from '../payloads/module-values.js';
export { bitmapKind, readBitmap } from '../payloads/roaring.js';
export { readPackedValues, TemplateKind } from '../payloads/template-hashes.js';
export { stringBytesMax } from '../specs/spec-helpers.js';
