/** Encodes the frames of a snapshot that is sent to a peer: start, chunks, end and result. */
import { TgError } from '../errors.js';
import type { Configuration, GroupId, SnapshotMeta, Term } from '../raft/types.js';
import { ByteReader } from './byte-cursor.js';
import { decodeConfiguration, encodeConfiguration } from './configuration.js';
import { Layout } from './layout.js';

export interface SnapshotStart {
  readonly group: GroupId;
  readonly term: Term;
  readonly meta: SnapshotMeta;
}

/** A position in the stream: the number of chunks and bytes that precede it. */
export interface SnapshotPosition {
  readonly chunks: number;
  readonly bytes: number;
}

export interface SnapshotEnd extends SnapshotPosition {
  readonly checksum: number;
}

/** These fields are followed by the configuration. */
const start = new Layout<Omit<SnapshotStart, 'meta'> & Omit<SnapshotMeta, 'configuration'>>({
  group: 'u32',
  term: 'integer',
  lastIncludedIndex: 'integer',
  lastIncludedTerm: 'integer',
});
/** These fields are followed by the bytes of the chunk. */
const positionLayout = new Layout<SnapshotPosition>({ chunks: 'u32', bytes: 'integer' });
/** The checksum is the CRC-32 of all chunks. */
const end = new Layout<SnapshotEnd>({ chunks: 'u32', bytes: 'integer', checksum: 'u32' });

export function encodeSnapshotStart({ group, term, meta }: SnapshotStart): Uint8Array[] {
  return [start.encode({ group, term, ...meta }), encodeConfiguration(meta.configuration)];
}

/** @throws TgError PROTOCOL if the frame is damaged, like all decoders in this file. */
export function decodeSnapshotStart(bytes: Uint8Array): SnapshotStart {
  const reader = new ByteReader(bytes);
  const { group, term, ...meta } = start.take(reader, {});
  return { group, term, meta: { ...meta, configuration: takeConfiguration(reader.rest()) } };
}

function takeConfiguration(bytes: Uint8Array): Configuration {
  try {
    return decodeConfiguration(bytes);
  } catch (error) {
    const text = 'an unreadable configuration in a snapshot';
    throw new TgError('PROTOCOL', text, { cause: error });
  }
}

export function encodeChunkPosition(before: SnapshotPosition): Uint8Array {
  return positionLayout.encode(before);
}

/** `chunk` is a view of `bytes`. */
export function decodeChunk(bytes: Uint8Array): { position: SnapshotPosition; chunk: Uint8Array } {
  const reader = new ByteReader(bytes);
  return { position: positionLayout.take(reader, {}), chunk: reader.rest() };
}

export function encodeSnapshotEnd(all: SnapshotEnd): Uint8Array {
  return end.encode(all);
}

export function decodeSnapshotEnd(bytes: Uint8Array): SnapshotEnd {
  const reader = new ByteReader(bytes);
  const all = end.take(reader, {});
  reader.end();
  return all;
}

/** Encodes the receiver's verdict: why it refused the snapshot, or null if it is now durable. */
export function encodeSnapshotResult(refusal: string | null): Uint8Array {
  return Buffer.concat([Buffer.from([refusal === null ? 1 : 0]), Buffer.from(refusal ?? '')]);
}

export function decodeSnapshotResult(bytes: Uint8Array): string | null {
  const reader = new ByteReader(bytes);
  return reader.flag() ? null : Buffer.from(reader.rest()).toString();
}
