/** Converts filters to and from DUMP payloads, with the same fields that RedisBloom saves. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { Crc64 } from '../../bytes/crc64.js';
import type { MutableTrees, StreamedView } from '../../keyspace/keyspace-view.js';
import { DumpWriter } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { ModuleReader, moduleField, moduleHead } from '../../payloads/module-values.js';
import { newTree } from '../../values/tree-access.js';
import type { JsonForm } from '../../values/value-type.js';
import { BloomFilter } from './bloom-filter.js';
import { HeldBits, replyPieces } from './held-bits.js';
import { isSound, type Layer, type Shape, sumOf } from './layers.js';

export const bloomName = 'MBbloom--';
/** The RedisBloom encoding version that introduced each field. Version 0 was never released. */
const Version = { sizes: 1, options: 2, expansion: 4 } as const;
/** The expansion of filters whose payloads predate that field. */
const formerExpansion = 2;

const { unsigned, double, stringHead, end } = moduleField;
const joined = (...parts: readonly Uint8Array[]) => Uint8Array.from(parts.flatMap((p) => [...p]));

export function dumpFilter(keyspace: StreamedView, filter: BloomFilter, reply: ReplySink): void {
  const { options, expansion, layers } = filter;
  const facts = [sumOf(filter, 'members'), layers.length, options, expansion];
  const head = joined(moduleHead(bloomName, Version.expansion), ...facts.map(unsigned));
  const parts = layers.map((layer, nth) => ({
    before: fieldsBeforeBits(layer),
    block: filter.blockAt(nth, 0),
    bytes: layer.bytes,
    after: unsigned(layer.members),
  }));
  let restBytes = end().length;
  for (const { before, bytes, after } of parts) restBytes += before.length + bytes + after.length;
  const payload = new DumpWriter(head, restBytes);
  const bits = new HeldBits(keyspace, filter, filter.blockAt(0, 0));
  function* pieces(): Generator<Uint8Array> {
    yield head;
    for (const { before, block, bytes, after } of parts) {
      yield payload.add(before);
      for (const piece of bits.pieces(block, 0, bytes)) yield payload.add(piece);
      yield payload.add(after);
    }
    yield payload.add(end());
    yield payload.finish();
  }
  replyPieces(bits, payload.length, pieces(), reply);
}

function fieldsBeforeBits({ capacity, errorRate, hashes, bitsPerMember, bytes, power }: Layer) {
  const sizes = [unsigned(bytes * 8), unsigned(power), stringHead(bytes)];
  const rates = [double(errorRate), unsigned(hashes), double(bitsPerMember)];
  return joined(unsigned(capacity), ...rates, ...sizes);
}

/**
 * Reads a filter, or returns null if it is damaged or too large. `readBits` moves past the bits of
 * each layer and returns their length.
 */
function readShape(payload: DumpReader, readBits: (fields: ModuleReader) => number): Shape | null {
  const fields = new ModuleReader(payload);
  const { version } = fields;
  if (version < Version.sizes || version > Version.expansion) return null;
  const [members, count] = [fields.unsigned(), fields.unsigned()];
  const options = version >= Version.options ? fields.unsigned() : 0;
  const expansion = version >= Version.expansion ? fields.unsigned() : formerExpansion;
  const layers: Layer[] = [];
  let bytesLeft: number = agreedLimits.bloomBytesMax;
  while (layers.length < Math.min(count, agreedLimits.bloomLayersMax)) {
    const [capacity, errorRate] = [fields.unsigned(), fields.double()];
    const [hashes, bitsPerMember] = [fields.unsigned(), fields.double()];
    const [bytes, power] = [fields.unsigned() / 8, fields.unsigned()];
    bytesLeft -= bytes;
    if (bytesLeft < 0 || readBits(fields) !== bytes) return null;
    const members = fields.unsigned();
    layers.push({ capacity, errorRate, bitsPerMember, hashes, bytes, power, members });
  }
  const shape = { options, expansion, layers };
  return layers.length === count && fields.end() && isSound(shape, members) ? shape : null;
}

function readFilter(payload: DumpReader): { shape: Shape; bits: readonly Uint8Array[] } | null {
  const bits: Uint8Array[] = [];
  const shape = readShape(payload, (fields) => {
    const string = fields.string();
    if (string !== null) bits.push(string);
    return string?.length ?? -1;
  });
  return shape && { shape, bits };
}

export function restoreFilter(
  payload: DumpReader,
  keyspace: MutableTrees & StreamedView,
): Uint8Array | null {
  const found = readFilter(payload);
  if (found === null) return null;
  return newTree(keyspace, keyspace.collection(BloomFilter), (filter) => {
    filter.takeShape(found.shape);
    for (const [layer, bytes] of found.bits.entries()) filter.write({ layer, at: 0 }, bytes);
    return true;
  });
}

/** Returns the size of a payload's bits without unpacking them, or 0 if the filter is invalid. */
export function restoredBytes(payload: DumpReader): number {
  const shape = readShape(payload, (fields) => fields.skipString());
  return shape === null ? 0 : sumOf(shape, 'bytes');
}

function checksumOf(bytes: Uint8Array): string {
  const sum = new Crc64().add(bytes, 0, bytes.length).sum();
  return Array.from(sum, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/**
 * A filter can't list its members, so its JSON form only describes the layers. Transferring a
 * filter requires its DUMP payload.
 */
export const filterJson: JsonForm = {
  read: () => null,
  members(payload) {
    const found = readFilter(payload);
    if (found === null) return [];
    const { options, expansion, layers } = found.shape;
    return layers.map(({ capacity, members, errorRate, hashes, bytes }, nth) => ({
      capacity,
      members,
      errorRate,
      hashes,
      bytes,
      options,
      expansion,
      checksum: checksumOf(found.bits[nth]!),
    }));
  },
  write() {
    throw new Error('a Bloom filter has no value in JSON: give its payload of DUMP as base64');
  },
};
