/** Serializes a state machine's keys and functions as an RDB file that Redis or Valkey can load. */
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import { Crc64, latin1Bytes } from '../../statemachine/api/bytes.js';
import { DATABASES_MAX } from '../../statemachine/api/keys.js';
import {
  dumpedLength,
  dumpedString,
  dumpedTime,
  footerBytes,
  openDump,
} from '../../statemachine/api/payloads.js';
import { typeOfDump, typeOfValue } from '../../statemachine/api/values.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { Code } from './codes.js';
import { shownKey, withDatabase } from './shown-key.js';
import {
  expiringMembersKind,
  moduleWords,
  type Target,
  type TargetName,
  targetNamed,
} from './targets.js';

/** Output is buffered until it reaches this size. */
const pieceBytes = 64 * 1024;

/** Receives each key that the target cannot read, with a line that says why. */
type OnLeftOut = (database: number, key: Uint8Array, line: string) => void;

/** Receives each key that had to be downgraded for the target, with the parts that were dropped. */
type OnReduced = (database: number, key: Uint8Array, parts: readonly string[]) => void;

/** Yields the file in pieces. */
export function* writeRdb(
  machine: StateMachine,
  name: TargetName,
  onLeftOut: OnLeftOut,
  onReduced: OnReduced,
): Generator<Uint8Array, void, void> {
  const file = new RdbFile(name, onLeftOut, onReduced);
  yield* file.libraries(machine.scripts.store.allLibraries.map(({ source }) => source));
  yield* file.keysOf(machine);
  yield* file.end();
}

/** Builds one RDB file from one or more state machines. Each method yields the next pieces. */
export class RdbFile {
  /** Number of keys that were written. */
  keys = 0;
  private readonly target: Target;
  private readonly checksum = new Crc64();
  private parts: Uint8Array[];
  private length = 0;

  constructor(
    name: TargetName,
    private readonly onLeftOut: OnLeftOut,
    private readonly onReduced: OnReduced,
  ) {
    this.target = targetNamed(name)!;
    const header = latin1Bytes(this.target.header);
    this.checksum.add(header, 0, header.length);
    this.parts = [header];
  }

  libraries(sources: readonly string[]): Iterable<Uint8Array> {
    return this.add(libraryParts(sources));
  }

  keysOf(machine: StateMachine): Iterable<Uint8Array> {
    return this.add(
      keyParts(machine, this.target, this.onLeftOut, this.onReduced, () => this.keys++),
    );
  }

  *end(): Iterable<Uint8Array> {
    yield* this.add([Uint8Array.of(Code.end)]);
    yield Buffer.concat([...this.parts, this.checksum.sum()]);
  }

  private *add(parts: Iterable<Uint8Array>): Iterable<Uint8Array> {
    for (const part of parts) {
      this.checksum.add(part, 0, part.length);
      this.parts.push(part);
      this.length += part.length;
      if (this.length < pieceBytes) continue;
      yield Buffer.concat(this.parts);
      this.parts = [];
      this.length = 0;
    }
  }
}

/** Explains why a target cannot read this payload of DUMP. */
export function leftOutLine(database: number, key: Uint8Array, payload: Uint8Array): string {
  const { module, name } = typeOfDump(payload) ?? {};
  const members = name === 'set' ? 'members' : 'fields';
  const why =
    module === undefined
      ? `has expiring ${members}, which that server version doesn't support`
      : `needs the module ${module}: if the server has it, add +${moduleWords[module]} to --for`;
  return withDatabase(`'${shownKey(key)}' ${why}`, database);
}

/** The highest value type code in each RDB version, starting with version 10 (Redis 7.0). */
const kindsByVersion = [19, 21, 25, 26];
const firstVersion = 10;

/** Returns the file header of the oldest RDB version that supports type codes up to `kindMax`. */
export function headerFor(kindMax: number): Uint8Array {
  if (kindMax >= expiringMembersKind) return latin1Bytes(targetNamed('redis8.12')!.header);
  const later = kindsByVersion.filter((kind) => kind < kindMax).length;
  return latin1Bytes(`REDIS00${firstVersion + later}`);
}

/** Returns the records for these libraries of functions. */
export function libraryParts(sources: readonly string[]): Uint8Array[] {
  return sources
    .map(latin1Bytes)
    .flatMap((code) => [Uint8Array.of(Code.library), dumpedLength(code.length), code]);
}

function* keyParts(
  machine: StateMachine,
  target: Target,
  onLeftOut: OnLeftOut,
  onReduced: OnReduced,
  onWritten: () => void,
): Generator<Uint8Array, void, void> {
  const { keyspace } = machine;
  for (let database = 0; database < DATABASES_MAX; database++) {
    if (keyspace.sizeOf(database) === 0) continue;
    yield* [Uint8Array.of(Code.database), dumpedLength(database)];
    for (let record = 0; record < keyspace.recordLimit; record++) {
      if (!keyspace.isLiveIn(record, database)) continue;
      const start = keyspace.keyStart(record);
      const key = keyspace.keyBuffer(record).slice(start, start + keyspace.keyLength(record));
      const dumped = dumpOfRecord(machine, record);
      const { payload, lost } = readableBy(target, dumped);
      if (payload === null) {
        onLeftOut(database, key, leftOutLine(database, key, dumped));
        continue;
      }
      const isBlessed = keyspace.protections.isBlessed(record);
      const parts = [...lost, ...lostBlessing(target, isBlessed)];
      if (parts.length > 0) onReduced(database, key, parts);
      const dueMs = keyspace.dueMs(record);
      if (dueMs !== 0) {
        yield* [Uint8Array.of(Code.dueMs), dumpedTime(dueMs + keyspace.wallAheadMs)];
      }
      if (isBlessed && target.hasBless) yield Uint8Array.of(Code.blessed);
      // A DUMP payload is a type code, the value and a footer. The file has the key after the code,
      // and no footer.
      yield* [payload.subarray(0, 1), ...dumpedString(key)];
      yield payload.subarray(1, payload.length - footerBytes);
      onWritten();
    }
  }
}

function dumpOfRecord({ keyspace }: StateMachine, record: number): Uint8Array {
  const reply = new ReplyBuffer();
  typeOfValue(keyspace, record).dump(keyspace, record, reply);
  const bulk = reply.take()!;
  return bulk.subarray(bulk.indexOf('\r\n') + 2, -2);
}

export const blessingPart = 'the protection that BLESS gave it';

/** Returns `blessingPart` if the key is blessed and the target can't record that. */
export function lostBlessing(target: Target, isBlessed: boolean): readonly string[] {
  return isBlessed && !target.hasBless ? [blessingPart] : [];
}

interface Readable {
  /** Null if the target cannot read the value. */
  readonly payload: Uint8Array | null;
  /** The parts of the value that the payload lacks. */
  readonly lost: readonly string[];
}

/** Converts a DUMP payload to a form that the target can read, if there is one. */
export function payloadOf(name: TargetName, payload: Uint8Array): Readable {
  return readableBy(targetNamed(name)!, payload);
}

function readableBy(target: Target, payload: Uint8Array): Readable {
  const type = typeOfDump(payload);
  if (type?.module !== undefined) {
    return { payload: target.modules.includes(type.module) ? payload : null, lost: [] };
  }
  const changed = target.isValkey ? type?.dumpForValkey?.(openDump(payload)) : null;
  const written = changed ?? payload;
  if (written[0]! <= target.kindMax) return { payload: written, lost: [] };
  const lost = new Set<string>();
  const older = type?.olderDump?.(openDump(payload), (part) => lost.add(part));
  return { payload: older ?? null, lost: [...lost] };
}
