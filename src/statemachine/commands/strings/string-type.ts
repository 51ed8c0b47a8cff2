/** Defines the string value type: its commands, Redis encodings and payloads. */

import { agreedLimits } from '../../../agreed-limits.js';
import { firstLevel, Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { KeyspaceView, StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldValue } from '../../keyspace/state/streamed-reads.js';
import { DumpWriter, dumpedLength, dumpedString, dumpOf } from '../../payloads/dump-format.js';
import { bitmapKind, readBitmap } from '../../payloads/roaring.js';
import { copyValue } from '../../specs/key-access.js';
import { bulkHeader, lineEnd, ReplyOfValue, sendLong } from '../../values/streamed-replies.js';
import type { ValueType } from '../../values/value-type.js';
import { bitFieldCommands } from './bitfield.js';
import { bitCommands } from './bits.js';
import { conditionalCommands } from './conditional.js';
import { counterCommands } from './counters.js';
import { incrExCommands } from './increx.js';
import { lcsCommands } from './lcs.js';
import { setCommands } from './set.js';
import { stringCode } from './string-values.js';
import { stringCommands } from './strings.js';

/** The longest value for which Redis uses the `embstr` encoding. */
const embeddedBytesMax = 44;
/** Maximum length of a 64-bit integer with its sign. */
const integerBytesMax = 20;
/** The first byte of a DUMP payload with a string. */
const stringKind = 0;

function encodingOf(keyspace: KeyspaceView, record: number): 'int' | 'embstr' | 'raw' {
  if (keyspace.isEdited(record)) return 'raw';
  const length = keyspace.valueLength(record);
  const start = keyspace.valueStart(record);
  if (length <= integerBytesMax) {
    if (parseInt64(keyspace.valueBuffer(record), start, start + length) !== null) return 'int';
  }
  return length <= embeddedBytesMax ? 'embstr' : 'raw';
}

function dump(keyspace: StreamedView, record: number, reply: ReplySink): void {
  if (keyspace.valueLength(record) > agreedLimits.streamedPieceBytes) {
    return sendLong(new DumpReply(keyspace.streamedReads.holdValue(record)), reply);
  }
  const payload = dumpString(copyValue(keyspace, record));
  reply.bulk(payload, 0, payload.length);
}

export function dumpString(value: Uint8Array): Uint8Array {
  return dumpOf(stringKind, dumpedString(value));
}

/** The reply of DUMP for a long string. */
class DumpReply extends ReplyOfValue {
  private readonly payload: DumpWriter;
  private at = 0;

  constructor(value: HeldValue) {
    const payload = new DumpWriter(
      Uint8Array.of(stringKind, ...dumpedLength(value.length)),
      value.length,
    );
    super(value, payload.length);
    this.payload = payload;
  }

  next(reply: ReplySink): boolean {
    const { payload, value } = this;
    if (this.at === 0) {
      reply.raw(bulkHeader(payload.length));
      reply.raw(payload.head);
    }
    const end = Math.min(value.length, this.at + agreedLimits.streamedPieceBytes);
    reply.raw(payload.add(value.view(this.at, end)));
    this.at = end;
    if (end < value.length) return false;
    reply.raw(payload.finish());
    reply.raw(lineEnd);
    return true;
  }
}

export const stringType: ValueType = {
  code: stringCode,
  name: 'string',
  level: firstLevel,
  commands: [
    ...setCommands,
    ...stringCommands,
    ...counterCommands,
    ...incrExCommands,
    ...conditionalCommands,
    ...bitCommands,
    ...bitFieldCommands,
    ...lcsCommands,
  ],
  encodingOf,
  dump,
  dumpKinds: [stringKind, bitmapKind],
  kindLevels: { [bitmapKind]: Level.redis812Payloads },
  restore: (payload) => (payload.kind === bitmapKind ? readBitmap(payload) : payload.string()),
  restoredBytes: (payload) =>
    payload.kind === bitmapKind ? Math.max(0, payload.length()) : payload.stringBytes(),
};
