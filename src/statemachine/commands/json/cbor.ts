/**
 * Parses the CBOR (RFC 8949) in which Redis 8.8 and later store documents. Only a subset is needed:
 * JSON's values with definite lengths, and typed arrays of numbers (RFC 8746).
 */
import { addDouble, addInteger, Tag } from './packed.js';
import { Packer } from './packer.js';
import { isUtf8 } from './utf8.js';
import { Refusal } from './work.js';

const Major = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6 } as const;
/** Maps the one-byte CBOR values false, true and null to their packed tags. */
const simpleTags: Readonly<Record<number, number>> = {
  244: Tag.false,
  245: Tag.true,
  246: Tag.null,
};
const [HALF, SINGLE, DOUBLE] = [0xf9, 0xfa, 0xfb];

const damaged = () => new Refusal('ERR the CBOR of the document is damaged');

function halfOf(bits: number): number {
  const [exponent, fraction] = [(bits >>> 10) & 0x1f, bits & 0x3ff];
  if (exponent === 0x1f) return Number.NaN;
  const units = exponent === 0 ? fraction : (0x400 + fraction) * (1 << (exponent - 1));
  return (bits < 0x8000 ? units : -units) / 0x1000000;
}

const single = new DataView(new ArrayBuffer(4));

/** Decodes a bfloat16, which is the upper half of a 32-bit float. */
function brainFloatOf(bits: number): number {
  single.setUint32(0, bits << 16);
  return single.getFloat32(0);
}

type NumberType = readonly [
  bytes: number,
  isInteger: boolean,
  read: (view: DataView, at: number) => number | bigint,
];

/** The element types of typed arrays, by CBOR tag. The last tag is private to Redis. */
const numberTypes = new Map<number, NumberType>([
  [64, [1, true, (view, at) => view.getUint8(at)]],
  [69, [2, true, (view, at) => view.getUint16(at, true)]],
  [70, [4, true, (view, at) => view.getUint32(at, true)]],
  [71, [8, true, (view, at) => view.getBigUint64(at, true)]],
  [72, [1, true, (view, at) => view.getInt8(at)]],
  [77, [2, true, (view, at) => view.getInt16(at, true)]],
  [78, [4, true, (view, at) => view.getInt32(at, true)]],
  [79, [8, true, (view, at) => view.getBigInt64(at, true)]],
  [84, [2, false, (view, at) => halfOf(view.getUint16(at, true))]],
  [85, [4, false, (view, at) => view.getFloat32(at, true)]],
  [86, [8, false, (view, at) => view.getFloat64(at, true)]],
  [0x10000, [2, false, (view, at) => brainFloatOf(view.getUint16(at, true))]],
]);

/** Returns the packed value. @throws Refusal if the bytes are damaged, or exceed a limit. */
export function parseCbor(bytes: Uint8Array): Uint8Array {
  return new CborReader(bytes).whole();
}

class CborReader {
  private readonly packer = new Packer();
  private readonly view: DataView;
  private at = 0;

  constructor(private readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  whole(): Uint8Array {
    this.packer.begin(this.bytes.length);
    this.value();
    if (this.at < this.bytes.length) throw damaged();
    return this.packer.out.view();
  }

  /** Moves past this number of bytes, and returns their position. */
  private take(length: number): number {
    if (this.at + length > this.bytes.length) throw damaged();
    this.at += length;
    return this.at - length;
  }

  private get major(): number {
    return (this.bytes[this.at] ?? 0xff) >>> 5;
  }

  /** Reads a value's head and returns its argument, which is an integer, a length or a tag. */
  private head(): number | bigint {
    const { view } = this;
    const low = this.bytes[this.take(1)]! & 0x1f;
    if (low < 24) return low;
    if (low === 24) return view.getUint8(this.take(1));
    if (low === 25) return view.getUint16(this.take(2));
    if (low === 26) return view.getUint32(this.take(4));
    if (low === 27) return view.getBigUint64(this.take(8));
    throw damaged();
  }

  private value(): void {
    const { major } = this;
    const { out } = this.packer;
    if (major === Major.text) this.text();
    else if (major === Major.array || major === Major.map) this.container(major === Major.map);
    else if (major === Major.tag) this.numbers();
    else if (major === Major.unsigned) addInteger(out, this.head());
    else if (major === Major.negative) {
      const integer = -1n - BigInt(this.head());
      if (integer < -(2n ** 63n)) throw damaged();
      addInteger(out, integer);
    } else this.simple();
  }

  private simple(): void {
    const { view } = this;
    const first = this.bytes[this.take(1)]!;
    const tag = simpleTags[first];
    if (tag !== undefined) this.packer.out.addByte(tag);
    else if (first === HALF) this.double(halfOf(view.getUint16(this.take(2))));
    else if (first === SINGLE) this.double(view.getFloat32(this.take(4)));
    else if (first === DOUBLE) this.double(view.getFloat64(this.take(8)));
    else throw damaged();
  }

  private double(double: number): void {
    if (!Number.isFinite(double)) throw damaged();
    addDouble(this.packer.out, double);
  }

  private text(): void {
    if (this.major !== Major.text) throw damaged();
    const start = this.take(Number(this.head()));
    if (!isUtf8(this.bytes, start, this.at)) throw damaged();
    this.packer.string(this.bytes, start, this.at);
  }

  private container(isObject: boolean): void {
    const { packer } = this;
    const count = Number(this.head());
    const opened = packer.open();
    for (let nth = 0; nth < count; nth++) {
      if (isObject) this.text();
      this.value();
      packer.checkSize();
    }
    packer.close(opened, isObject ? Tag.object : Tag.array, count);
  }

  private numbers(): void {
    const { packer, view } = this;
    const type = numberTypes.get(Number(this.head()));
    if (type === undefined || this.major !== Major.bytes) throw damaged();
    const [size, isInteger, read] = type;
    const length = Number(this.head());
    if (length % size !== 0) throw damaged();
    const opened = packer.open();
    for (let at = this.take(length); at < this.at; at += size) {
      if (isInteger) addInteger(packer.out, read(view, at));
      else this.double(Number(read(view, at)));
      packer.checkSize();
    }
    packer.close(opened, Tag.array, length / size);
  }
}
