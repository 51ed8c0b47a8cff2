/**
 * Reads and writes the values of Redis modules in DUMP payloads and RDB files. The kind byte is
 * followed by a 64-bit type ID, which holds a nine-character name and an encoding version. Each
 * field is then preceded by an opcode that gives its type, and a zero opcode ends the value.
 */
import { assert } from '../../errors.js';
import { dumpedDouble, dumpedLength, dumpedWide, dumpOf } from './dump-format.js';
import { DumpReader } from './dump-reader.js';

/** The kind byte that the values of all modules share. */
export const moduleKind = 7;
/** The encoded length of a type ID: RDB's one-byte marker for a 64-bit number, and its 8 bytes. */
export const moduleIdBytes = 9;

const Field = { end: 0, unsigned: 2, double: 4, string: 5 } as const;
const nameCharacters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const nameLength = 9;
const versionBits = 10n;

/** Returns the name of the type whose ID these bytes begin with, or null if they are damaged. */
export function moduleTypeIn(bytes: Uint8Array): string | null {
  const id = new DumpReader(moduleKind, bytes).wide();
  if (id === null) return null;
  let name = '';
  for (let shift = 58n; shift >= versionBits; shift -= 6n) {
    name += nameCharacters[Number((id >> shift) & 63n)];
  }
  return name;
}

/** Returns the kind and the ID that start a payload. `name` is the type's, such as ReJSON-RL. */
export function moduleHead(name: string, version: number): Uint8Array {
  assert(/^[\w-]+$/.test(name) && name.length === nameLength, `${name} names no type of a module`);
  let id = 0n;
  for (const character of name) id = (id << 6n) | BigInt(nameCharacters.indexOf(character));
  return Uint8Array.of(moduleKind, ...dumpedWide((id << versionBits) | BigInt(version)));
}

/** Encodes fields. */
export const moduleField = {
  unsigned: (value: number) => Uint8Array.of(Field.unsigned, ...dumpedLength(value)),
  double: (value: number) => Uint8Array.of(Field.double, ...dumpedDouble(value)),
  /** Returns what comes before the bytes of a string. */
  stringHead: (length: number) => Uint8Array.of(Field.string, ...dumpedLength(length)),
  /** Returns what follows the last field. */
  end: () => Uint8Array.of(Field.end),
} as const;

/** Returns the whole payload of a value whose fields consist of these parts. */
export function moduleDump(
  name: string,
  version: number,
  parts: readonly Uint8Array[],
): Uint8Array {
  return dumpOf(moduleKind, [moduleHead(name, version).subarray(1), ...parts, moduleField.end()]);
}

/** Reads a module value's fields in order. A field of the wrong type counts as damage. */
export class ModuleReader {
  /** The version of the format, or -1 if the payload is damaged. */
  readonly version: number;

  constructor(private readonly payload: DumpReader) {
    const id = payload.wide();
    this.version = id === null ? -1 : Number(BigInt.asUintN(Number(versionBits), id));
  }

  /** Returns -1 if the payload is damaged. Beyond 2^53 the number is rounded. */
  unsigned(): number {
    return this.payload.number() === Field.unsigned ? this.payload.number() : -1;
  }

  double(): number {
    return this.payload.number() === Field.double ? this.payload.double() : Number.NaN;
  }

  string(): Uint8Array | null {
    return this.payload.number() === Field.string ? this.payload.string() : null;
  }

  /** Moves past a string without unpacking it. Returns its length, or -1 if it is damaged. */
  skipString(): number {
    const { payload } = this;
    if (payload.number() !== Field.string) return -1;
    return payload.take(payload.openString()) === null ? -1 : payload.openedLength;
  }

  /** Moves past the end of the value. Returns false if more fields follow. */
  end(): boolean {
    return this.payload.number() === Field.end;
  }
}
