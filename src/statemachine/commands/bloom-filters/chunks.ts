/**
 * Implements BF.SCANDUMP and BF.LOADCHUNK, which transfer a filter in chunks. The first chunk is
 * the header, and has iterator 1. Every other chunk's iterator is its end offset plus one.
 *
 * As an extension to Redis, links send a filter's changes as one chunk with iterator -1. It
 * contains the header, followed by an offset (u32), a length (u32) and the bytes of each changed
 * range.
 */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { integerAt, readSpec, writeSpec } from '../../specs/spec-helpers.js';
import type { MemberCommands } from '../../values/value-type.js';
import { BloomFilter, blockBytes, numberAt, type Position, rangesIn } from './bloom-filter.js';
import {
  changeFilter,
  described,
  describedWrite,
  growthRefusal,
  notFound,
  openFilter,
} from './filter-access.js';
import { HeldBits, replyPieces } from './held-bits.js';
import { headerBytes, headerOf, type Shape, shapeIn } from './layers.js';

const Chunk = { changes: -1, start: 0, header: 1 } as const;
/** The chunk size that Redis 8 uses. */
const chunkBytesMax = 16 * 2 ** 20;
const rangeHeadBytes = 8;
const badData = 'ERR received bad data';

/** Returns the number of bytes from a position to the end of its layer. */
const bytesFrom = ({ layers }: Shape, { layer, at }: Position) => layers[layer]!.bytes - at;

function scanDump(context: ReadContext, args: Args, reply: ReplySink): void {
  const filter = openFilter(context, args, reply);
  if (filter === undefined) return;
  if (filter === null) return reply.error(notFound);
  const iterator = integerAt(args, 2);
  if (iterator === null) return reply.error('Second argument must be numeric');
  reply.array(2);
  if (iterator === Chunk.start) {
    const header = headerOf(filter);
    reply.integer(Chunk.header);
    return reply.bulk(header, 0, header.length);
  }
  const position = filter.positionOf(iterator - 1);
  const length = position === null ? 0 : Math.min(chunkBytesMax, bytesFrom(filter, position));
  reply.integer(position === null ? 0 : iterator + length);
  if (position === null) return reply.text('');
  const block = filter.blockAt(position.layer, position.at);
  const bits = new HeldBits(context.keyspace, filter, block);
  replyPieces(bits, length, bits.pieces(block, position.at % blockBytes, length), reply);
}

/** Like loadBits() and loadChanges(), returns null, or an error text without changing anything. */
function loadHeader(context: ApplyContext, filter: BloomFilter, chunk: Uint8Array): string | null {
  const shape = shapeIn(chunk);
  if (shape === null || chunk.length !== headerBytes(shape.layers.length)) return badData;
  const refusal = growthRefusal(context, filter, shape.layers);
  if (refusal === null) filter.takeShape(shape);
  return refusal;
}

function loadBits(filter: BloomFilter, iterator: number, chunk: Uint8Array): string | null {
  if (iterator <= 0 || iterator < chunk.length) return badData;
  const position = filter.positionOf(iterator - chunk.length - 1);
  if (position === null) return 'ERR invalid offset - no link found';
  if (chunk.length > bytesFrom(filter, position)) {
    return 'ERR invalid chunk - Too big for current filter';
  }
  filter.write(position, chunk);
  return null;
}

function loadChanges(context: ApplyContext, filter: BloomFilter, chunk: Uint8Array): string | null {
  const shape = shapeIn(chunk);
  if (shape === null || !isLaterState(shape, filter)) return badData;
  const ranges = rangesOf(shape, chunk);
  if (ranges === null) return badData;
  const refusal = growthRefusal(context, filter, shape.layers.slice(filter.layers.length));
  if (refusal !== null) return refusal;
  filter.takeShape(shape);
  for (const [offset, bytes] of ranges) filter.write(filter.positionOf(offset)!, bytes);
  return null;
}

/** Returns true if `later` differs from `earlier` only in its member counts and extra layers. */
function isLaterState(later: Shape, earlier: Shape): boolean {
  const [one, other] = [later, earlier].map((shape) => {
    const layers = shape.layers.slice(0, earlier.layers.length);
    return headerOf({ ...shape, layers: layers.map((layer) => ({ ...layer, members: 0 })) });
  }) as [Uint8Array, Uint8Array];
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}

/** Parses the ranges after the header. Returns null if one is malformed or spans two layers. */
function rangesOf({ layers }: Shape, chunk: Uint8Array): (readonly [number, Uint8Array])[] | null {
  let sum = 0;
  const ends = layers.map(({ bytes }) => {
    sum += bytes;
    return sum;
  });
  const ranges: (readonly [number, Uint8Array])[] = [];
  for (let at = headerBytes(layers.length); at < chunk.length; ) {
    if (at + rangeHeadBytes > chunk.length) return null;
    const [offset, length] = [numberAt(chunk, at), numberAt(chunk, at + 4)];
    const end = ends.find((each) => offset < each) ?? 0;
    at += rangeHeadBytes + length;
    if (offset < 0 || length < 1 || offset + length > end || at > chunk.length) return null;
    ranges.push([offset, chunk.subarray(at - length, at)]);
  }
  return ranges;
}

function load(context: ApplyContext, filter: BloomFilter, args: Args): string | null {
  const [iterator, chunk] = [integerAt(args, 2)!, args.view(3)];
  if (filter.layers.length === 0) {
    return iterator === Chunk.header ? loadHeader(context, filter, chunk) : notFound;
  }
  if (iterator === Chunk.changes) return loadChanges(context, filter, chunk);
  return loadBits(filter, iterator, chunk);
}

function loadChunk(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeFilter(context, args, reply, 'bf.loadchunk', (filter) => {
    const error = load(context, filter, args);
    if (error === null) reply.ok();
    else reply.error(error);
    return error === null;
  });
}

/**
 * A filter has no members, so the changed names that a link passes here encode byte ranges instead
 * (see reportChanges()).
 */
export const changedChunks: MemberCommands = {
  names: ['bf.loadchunk'],
  commandsFor(keyspace, record, names) {
    const filter = keyspace.collection(BloomFilter);
    keyspace.openTree(record, filter);
    // Skip ranges that don't fit. The key then holds a new filter, which is sent in full later.
    const ranges = names
      .flatMap((name) => [...rangesIn(name)])
      .flatMap(([offset, length]) => {
        const position = filter.positionOf(offset);
        const fits = position !== null && length > 0 && length <= bytesFrom(filter, position);
        return fits ? [{ offset, length, position }] : [];
      });
    const header = headerOf(filter);
    const size = ranges.reduce((sum, { length }) => sum + rangeHeadBytes + length, header.length);
    const chunk = new Uint8Array(size);
    const view = new DataView(chunk.buffer);
    chunk.set(header);
    let at = header.length;
    for (const { offset, length, position } of ranges) {
      view.setUint32(at, offset);
      view.setUint32(at + 4, length);
      chunk.set(filter.read(position, length), at + rangeHeadBytes);
      at += rangeHeadBytes + length;
    }
    return [['bf.loadchunk', String(Chunk.changes), chunk]];
  },
};

const complexity = 'O(N), where N is the length of the chunk';

export const chunkCommands: readonly KeyspaceSpec[] = [
  readSpec(
    449,
    'bf.scandump',
    3,
    {
      ...described,
      flags: [],
      complexity,
      summary: 'Returns the next chunk of a Bloom filter, for BF.LOADCHUNK.',
      syntax: 'key iterator',
    },
    scanDump,
  ),
  writeSpec(
    450,
    'bf.loadchunk',
    4,
    {
      ...describedWrite,
      // In the worst case, each tiny range allocates a whole new block.
      unpackedGrowth: () => blockBytes / rangeHeadBytes,
      complexity,
      summary: 'Restores a Bloom filter from a chunk of BF.SCANDUMP.',
      syntax: 'key iterator data',
    },
    (args) => (integerAt(args, 2) === null ? 'ERR Second argument must be numeric' : null),
    loadChunk,
  ),
];
