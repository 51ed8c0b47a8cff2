/**
 * The VECTOR field type. A similarity search produces distances as well as matches, so it isn't a
 * Condition, and is implemented in run/neighbours.ts.
 */

import { checkPath, type KeyReader } from '../documents.js';
import { SearchError, unsupported } from '../search-error.js';
import { type Vector, VectorBuffer, type VectorType, vectorTypes } from '../store/vector-buffer.js';
import { type Metric, Vectors } from '../store/vectors.js';
import { type Arguments, badArgument } from '../syntax/arguments.js';
import { Field, type FieldSettings } from './field.js';

const DIMENSIONS_MAX = 32_768;
/**
 * Options that tune a graph index or its memory. We accept them, but our exact scan ignores them.
 */
const tunings = ['M', 'EF_CONSTRUCTION', 'EF_RUNTIME', 'EPSILON', 'INITIAL_CAP', 'BLOCK_SIZE'];

const hnswDefaults = { m: 16, efConstruction: 200 };

export class VectorField extends Field<Vector | 'none'> {
  readonly type = 'VECTOR';
  override readonly sortsAs = null;
  readonly vectors: Vectors;
  private readonly algorithm: 'FLAT' | 'HNSW';
  private readonly tuning = new Map<string, number>();
  private readonly buffer: VectorBuffer;

  constructor(settings: FieldSettings, outer: Arguments) {
    super(settings);
    if (settings.keyType === 'JSON' && !checkPath(settings.path).isSingle) {
      throw unsupported(`several vectors in one field, as in ${settings.path}`);
    }
    this.algorithm = outer.choice('the vector algorithm', ['FLAT', 'HNSW']);
    let type: VectorType | null = null;
    let metric: Metric | null = null;
    let dimensions = 0;
    for (const args = outer.list('VECTOR'); args.hasMore; ) {
      if (args.takes('TYPE')) type = args.choice('the vector type', vectorTypes);
      else if (args.takes('DIM')) dimensions = args.count('DIM');
      else if (args.takes('DISTANCE_METRIC')) {
        metric = args.choice('DISTANCE_METRIC', ['COSINE', 'IP', 'L2']);
      } else {
        const name = args.choice('the vector attribute', tunings);
        this.tuning.set(name, args.number(name));
      }
    }
    if (type === null || metric === null || dimensions < 1 || dimensions > DIMENSIONS_MAX) {
      throw badArgument(
        'VECTOR',
        `it needs TYPE, DISTANCE_METRIC and a DIM up to ${DIMENSIONS_MAX}`,
      );
    }
    this.readFlags(outer, ['INDEXMISSING']);
    this.vectors = new Vectors(settings.meter, dimensions, metric);
    this.buffer = new VectorBuffer(type, dimensions);
    settings.meter.add(this.buffer.numbers);
  }

  override describe() {
    const { algorithm, buffer, tuning } = this;
    return {
      algorithm,
      data_type: buffer.type,
      dim: buffer.numbers.length,
      distance_metric: this.vectors.metric,
      ...(algorithm === 'HNSW' && {
        M: (tuning.get('M') ?? hnswDefaults.m) >>> 0,
        ef_construction: (tuning.get('EF_CONSTRUCTION') ?? hnswDefaults.efConstruction) >>> 0,
      }),
    };
  }

  /** Returns 'none' if the key has no valid vector. */
  read(key: KeyReader): Vector | 'none' {
    return key.readVector(this.at, this.buffer) ? this.buffer.numbers : 'none';
  }

  add(row: number, vector: Vector | 'none'): undefined {
    this.vectors.set(row, vector === 'none' ? null : vector);
  }

  override remove(row: number, last: number): void {
    this.vectors.replaceRow(row, last);
  }

  /** Decodes the vector in a query parameter. */
  vectorOf(text: string): Vector {
    const buffer = new VectorBuffer(this.buffer.type, this.buffer.numbers.length);
    if (buffer.decode(Buffer.from(text, 'latin1'))) return buffer.numbers;
    const why =
      text.length === buffer.encodedBytes
        ? 'has a number that is not finite, or a length outside of 1e-60 to 1e60'
        : `blob size (${text.length}) does not match index's ` +
          `expected size (${buffer.encodedBytes})`;
    throw new SearchError(`Error parsing vector similarity query: query vector ${why}.`);
  }

  /** Returns a distance with the precision that Redis shows for this type. */
  shown(distance: number): number {
    return this.buffer.type === 'FLOAT64' ? distance : Math.fround(distance);
  }
}
