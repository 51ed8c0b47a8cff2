/**
 * Compares and copies byte ranges. Short ones are handled byte by byte, because creating a view of
 * an array costs as much as fifty iterations of a loop. It costs far more for an array of at most
 * 64 bytes, which V8 keeps on its heap and must first move to a separate buffer. Long ranges, such
 * as keys of a megabyte, are read four bytes at a time.
 */
const LOOP_BYTES_MAX = 64;
/**
 * Comparisons use the byte loop up to a greater length than copies do. They need two views, and
 * even with those they still have to loop, four bytes at a time.
 */
const COMPARED_BYTES_MAX = 128;

const noBytes = new Uint8Array(0);

/** The bytes of an array from `start` to `end`. Code that runs often reuses one object. */
export class ByteRange {
  constructor(
    public bytes: Uint8Array = noBytes,
    public start = 0,
    public end = bytes.length,
  ) {}

  get length(): number {
    return this.end - this.start;
  }

  set(bytes: Uint8Array, start: number, end: number): this {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    return this;
  }

  /** Releases the array, which would otherwise stay in memory as long as this object. */
  release(): void {
    this.bytes = noBytes;
  }
}

/** Compares `length` bytes. */
export function equalBytes(
  left: Uint8Array,
  leftStart: number,
  right: Uint8Array,
  rightStart: number,
  length: number,
): boolean {
  const viewed = length > COMPARED_BYTES_MAX ? length - (length % 4) : 0;
  if (viewed > 0 && !equalWords(left, leftStart, right, rightStart, viewed)) return false;
  for (let at = viewed; at < length; at++) {
    if (left[leftStart + at] !== right[rightStart + at]) return false;
  }
  return true;
}

function equalWords(
  left: Uint8Array,
  leftStart: number,
  right: Uint8Array,
  rightStart: number,
  length: number,
): boolean {
  const one = viewOf(left, leftStart, leftStart + length);
  const other = viewOf(right, rightStart, rightStart + length);
  for (let at = 0; at < length; at += 4) {
    if (one.getInt32(at) !== other.getInt32(at)) return false;
  }
  return true;
}

export function viewOf({ buffer, byteOffset }: Uint8Array, start: number, end: number): DataView {
  return new DataView(buffer, byteOffset + start, end - start);
}

/** The ranges must not overlap, unless `target` begins before the source. */
export function copyBytes(
  target: Uint8Array,
  targetStart: number,
  source: Uint8Array,
  start: number,
  end: number,
): void {
  if (end - start > LOOP_BYTES_MAX) {
    target.set(source.subarray(start, end), targetStart);
    return;
  }
  const shift = targetStart - start;
  for (let at = start; at < end; at++) target[at + shift] = source[at]!;
}

/** Does the same as copyWithin(), which is slow for a few bytes. The ranges may overlap. */
export function moveBytes(
  bytes: Uint8Array,
  targetStart: number,
  start: number,
  end: number,
): void {
  const shift = targetStart - start;
  if (end - start > LOOP_BYTES_MAX / 2) bytes.copyWithin(targetStart, start, end);
  else if (shift < 0) for (let at = start; at < end; at++) bytes[at + shift] = bytes[at]!;
  else for (let at = end - 1; at >= start; at--) bytes[at + shift] = bytes[at]!;
}
