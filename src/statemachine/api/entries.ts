/** The state machine's exports for code that builds or reads log entries. */
export {
  type BatchMark,
  BatchWriter,
  batchRoomBytes,
  databaseOf,
  decodeSettings,
  decodeWallClock,
  encodeCheck,
  encodeLevel,
  encodePulse,
  encodeSettings,
  encodeTouchEntry,
  encodeWallClock,
  formedSetting,
  isCheck,
  isSettings,
  levelSetting,
  opcodeOf,
  PayloadKind,
  type PayloadMemory,
  PayloadReader,
  payloadHeaderBytes,
  restampBatch,
  stampOfPayload,
} from '../entries/batch-format.js';
export { decodeTouches, encodeTouches, MissCollector, TouchCollector } from '../entries/touches.js';
export { type LoggedCommand, listCommands, shownName } from '../machine/entry-contents.js';
export {
  indexBytesSetting,
  indexNameOf,
  indexPrefix,
  indexSetSpec,
  slotOfIndex,
} from '../parts/indexes/indexes-part.js';
