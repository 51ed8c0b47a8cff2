/**
 * Stores one field's vectors with 8-bit scalar quantization. Each row also records the size of its
 * quantization error, so a scan gives guaranteed lower and upper bounds for every distance. The
 * exact vector is only stored in its key.
 */

import { loadKernel, VECTORS_AT } from './kernel.js';
import { PageStack } from './page-stack.js';
import type { Meter } from './pages.js';
import type { Vector } from './vector-buffer.js';

export type Metric = 'COSINE' | 'IP' | 'L2';

/** Small enough that a copy of a page fits in the CPU's L1 cache. */
const PAGE_BYTES = 16 * 1024;
/**
 * Three doubles ("facts") follow each quantized vector: its scale, the norm of its quantization
 * error, and its own norm. They are NaN if the row has no vector.
 */
const [UNIT, ERROR, LENGTH] = [0, 1, 2];
const FACTS_BYTES = 24;
/** A margin for floating-point rounding, both in the scan and in distance(). */
const TOLERANCE = 1e-9;

const facts = new Float64Array(FACTS_BYTES / 8);
const factsAsBytes = new Int8Array(facts.buffer);

/** Quantizes a vector to integers from -`most` to `most`, and sets `facts`. */
function round(vector: Vector, target: Int8Array | Int16Array, most: number) {
  let largest = 0;
  for (let nth = 0; nth < vector.length; nth++) {
    const size = Math.abs(vector[nth]!);
    if (size > largest) largest = size;
  }
  const unit = largest / most || 1;
  const perUnit = 1 / unit;
  let errors = 0;
  let squares = 0;
  for (let nth = 0; nth < vector.length; nth++) {
    const number = vector[nth]!;
    const units = Math.floor(number * perUnit + 0.5);
    const error = number - units * unit;
    target[nth] = units;
    errors += error * error;
    squares += number * number;
  }
  facts[UNIT] = unit;
  facts[ERROR] = Math.sqrt(errors);
  facts[LENGTH] = Math.sqrt(squares);
}

/** As in Redis, L2 is the squared distance. A zero vector has a cosine similarity of 0. */
export function distance(metric: Metric, one: Vector, other: Vector): number {
  let product = 0;
  let ofOne = 0;
  let ofOther = 0;
  let apart = 0;
  for (let nth = 0; nth < one.length; nth++) {
    const a = one[nth]!;
    const b = other[nth]!;
    product += a * b;
    ofOne += a * a;
    ofOther += b * b;
    apart += (a - b) * (a - b);
  }
  if (metric === 'L2') return apart;
  return 1 - (metric === 'IP' ? product : product / (Math.sqrt(ofOne * ofOther) || 1));
}

/** A query vector, quantized to 16 bits for the kernel (kernel.ts). */
export interface Probe {
  readonly numbers: Int16Array;
  readonly unit: number;
  readonly error: number;
  readonly length: number;
}

export interface BoundsReceiver {
  /** The scan skips rows whose lower bound is greater than this. */
  readonly radius: number;
  /** Receives a row with the lower and upper bounds of its distance. */
  take(row: number, least: number, most: number): void;
}

export class Vectors {
  readonly rowsPerPage: number;
  private readonly stack: PageStack;
  /** A scratch row, because writing single bytes to a resizable buffer is slow. */
  private readonly rounded: Int8Array;
  /** The bytes in a quantized vector, padded to a multiple of 32. `stride` adds the facts. */
  readonly width: number;
  private readonly stride: number;

  constructor(
    meter: Meter,
    dimensions: number,
    readonly metric: Metric,
  ) {
    this.width = Math.ceil(dimensions / 32) * 32;
    this.stride = this.width + FACTS_BYTES;
    this.rowsPerPage = Math.ceil(PAGE_BYTES / this.stride);
    this.stack = new PageStack(meter, this.rowsPerPage * this.stride);
    this.rounded = meter.add(new Int8Array(this.stride));
  }

  set(row: number, vector: Vector | null): void {
    const { stack, rounded } = this;
    if (row === stack.pages.length * this.rowsPerPage) stack.add();
    if (vector === null) facts.fill(Number.NaN);
    else round(vector, rounded, 127);
    rounded.set(factsAsBytes, this.width);
    this.view(row, 1).set(rounded);
  }

  /** Removes a row by giving its number to the last row. */
  replaceRow(row: number, last: number): void {
    this.view(row, 1).set(this.view(last, 1));
    this.stack.shorten(last / this.rowsPerPage);
  }

  probe(vector: Vector): Probe {
    const numbers = new Int16Array(this.width);
    // The dot product must fit in 31 bits, and the stored components use 7 of them.
    round(vector, numbers, Math.min(32_767, Math.floor(2 ** 24 / this.width)));
    return { numbers, unit: facts[UNIT]!, error: facts[ERROR]!, length: facts[LENGTH]! };
  }

  /** Reports distance bounds for the given rows, which must be in ascending order. */
  scan(probe: Probe, rows: Int32Array, receiver: BoundsReceiver): void {
    const { query, bytes } = loadKernel();
    const { rowsPerPage } = this;
    query.set(probe.numbers);
    for (let from = 0, to = 1; from < rows.length; from = to++) {
      const first = rows[from]!;
      const pageEnd = first - (first % rowsPerPage) + rowsPerPage;
      // Rows that are near each other are copied together.
      while (to < rows.length && rows[to]! < pageEnd && rows[to]! - rows[to - 1]! <= 2) to++;
      bytes.set(this.view(first, rows[to - 1]! - first + 1), VECTORS_AT);
      this.scanCopied(probe, rows, from, to, receiver);
    }
  }

  private scanCopied(
    probe: Probe,
    rows: Int32Array,
    from: number,
    to: number,
    out: BoundsReceiver,
  ) {
    const { multiply, products, doubles } = loadKernel();
    const { width, stride } = this;
    const isL2 = this.metric === 'L2';
    const isCosine = this.metric === 'COSINE';
    const first = rows[from]!;
    multiply(VECTORS_AT, VECTORS_AT + (rows[to - 1]! - first) * stride, width, stride);
    for (let nth = from; nth < to; nth++) {
      const at = VECTORS_AT + (rows[nth]! - first) * stride;
      const factsAt = (at + width) >>> 3;
      const product = products[at >>> 2]! * doubles[factsAt + UNIT]! * probe.unit;
      const error = doubles[factsAt + ERROR]!;
      const length = doubles[factsAt + LENGTH]!;
      const lengths = length * probe.length;
      // By the Cauchy-Schwarz inequality, the true dot product is within this much of `product`.
      const doubt = probe.length * error + probe.error * (length + error) + TOLERANCE * lengths;
      // Each distance is `base - factor * product`. For example, L2 is |a|^2 + |b|^2 - 2ab.
      const base = isL2 ? length * length + probe.length * probe.length : 1;
      const factor = isL2 ? 2 : isCosine && lengths > 0 ? 1 / lengths : 1;
      const middle = base - factor * product;
      const margin = factor * doubt + TOLERANCE * base;
      if (middle - margin <= out.radius) out.take(rows[nth]!, middle - margin, middle + margin);
    }
  }

  private view(row: number, count: number): Int8Array {
    const at = (row % this.rowsPerPage) * this.stride;
    const page = this.stack.pages[Math.floor(row / this.rowsPerPage)]!;
    return count === this.rowsPerPage ? page : page.subarray(at, at + count * this.stride);
  }
}
