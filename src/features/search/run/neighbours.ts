/**
 * Exact vector search (KNN and VECTOR_RANGE) by filter and refine. A scan of the quantized vectors
 * (store/vectors.ts) gives lower and upper bounds for each row's distance, which rules out most
 * rows. We then compute exact distances for the remaining candidates from the vectors in their
 * keys.
 */
import type { SearchIndex } from '../index/search-index.js';
import { endsBatch, type Steps } from '../steps.js';
import { RowSet } from '../store/row-set.js';
import { type BoundsReceiver, distance, type Probe, type Vectors } from '../store/vectors.js';
import type { Nearness } from '../syntax/query.js';

const PAGES_PER_STEP = 32;
/**
 * The maximum number of candidates whose lower bounds we keep, to compare with the final radius.
 * Any others remain candidates, so their exact distances have to be computed from their keys.
 */
const DOUBTFUL_MAX = 200_000;

export class Neighbours implements BoundsReceiver {
  /** Rows further away than this are excluded. For KNN, it shrinks during the first scan. */
  radius: number;
  private readonly vectors: Vectors;
  /** The query vector, quantized for the scan. */
  private readonly probe: Probe;
  /** A max-heap of the `count` smallest upper bounds, or null if the radius is fixed. */
  private heap: Float64Array | null;
  private found = new RowSet(0);
  /** Alternating rows and lower bounds, for candidates that a smaller radius may still exclude. */
  private doubtful: number[] = [];

  /** If `count` isn't null, the radius shrinks, but always includes at least that many rows. */
  constructor(
    private readonly index: SearchIndex,
    private readonly near: Nearness,
    count: number | null,
  ) {
    this.radius = near.radius;
    this.vectors = near.field.vectors;
    this.probe = this.vectors.probe(near.vector);
    const isAll = count === null || count >= index.rows.count;
    this.heap = isAll ? null : new Float64Array(count).fill(Number.POSITIVE_INFINITY);
  }

  *candidates(among: RowSet): Steps<RowSet> {
    this.found = new RowSet(this.index.rows.count);
    for (const batch of among.batches(PAGES_PER_STEP * this.vectors.rowsPerPage)) {
      this.vectors.scan(this.probe, batch, this);
      yield;
    }
    const { doubtful, found } = this;
    for (let nth = 0; 2 * nth < doubtful.length; nth++) {
      if (doubtful[2 * nth + 1]! > this.radius) found.delete(doubtful[2 * nth]!);
      if (endsBatch(nth)) yield;
    }
    this.doubtful = [];
    this.heap = null;
    return found;
  }

  /** Returns null if the row is outside of the radius, or its key has changed. */
  distanceOf(row: number): number | null {
    const { field, vector } = this.near;
    const key = this.index.open(row);
    const stored = key === null ? 'none' : field.read(key);
    if (stored === 'none') return null;
    const exact = distance(this.vectors.metric, vector, stored);
    return exact <= this.radius ? exact : null;
  }

  take(row: number, least: number, most: number): void {
    const { heap } = this;
    this.found.add(row);
    if (heap === null) return;
    if (this.doubtful.length < 2 * DOUBTFUL_MAX) this.doubtful.push(row, least);
    if (most >= this.radius) return;
    let at = 0;
    for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1]! > heap[child]!) child++;
      if (heap[child]! <= most) break;
      heap[at] = heap[child]!;
    }
    heap[at] = most;
    this.radius = heap[0]!;
  }
}
