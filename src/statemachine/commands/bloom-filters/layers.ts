/**
 * Describes a scalable Bloom filter apart from its bits: its options and layers. When a layer is
 * full, another is added with `expansion` times the capacity and half the error rate. The sizes
 * follow Redis, and are computed with deterministic arithmetic so that all nodes agree.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { log } from '../../lua/elementary.js';

/** The options of a filter, with the numbers that they have in payloads. */
export const Option = {
  /** If unset, the number of bits is rounded up to a power of two, as in RedisBloom until 2020. */
  exactSize: 1,
  /** If unset, members have 32-bit hashes, as in the first versions of RedisBloom. */
  wideHashes: 4,
  nonScaling: 8,
} as const;
const allOptions = Option.exactSize | Option.wideHashes | Option.nonScaling;

export interface Layer {
  /** The number of members after which the layer is full. */
  readonly capacity: number;
  readonly errorRate: number;
  readonly bitsPerMember: number;
  /** The number of bits that each member sets. */
  readonly hashes: number;
  readonly bytes: number;
  /** Unless it is 0, only the first 2^power bits are used. */
  readonly power: number;
  members: number;
}

export interface Shape {
  readonly options: number;
  readonly expansion: number;
  readonly layers: readonly Layer[];
}

/** The natural logarithm of 2 and its square, with the digits that Redis uses. */
// biome-ignore lint/suspicious/noApproximativeNumericConstant: Redis checks payloads with it.
const ln2 = 0.693147180559945;
const ln2Squared = 0.480453013918201;
/**
 * With Redis's sizing, a full layer slightly exceeds its error rate. A scaling filter has a margin
 * because it starts at half its rate. A non-scaling one gets this many extra bits per member
 * instead.
 */
const spareBits = 0.5;
const wordBits = 64;

const hashesFor = (bitsPerMember: number) => Math.ceil(ln2 * bitsPerMember);

function newLayer(wanted: number, errorRate: number, options: number): Layer {
  const bitsPerMember = -(log(errorRate) / ln2Squared);
  const spare = options & Option.nonScaling ? wanted * spareBits : 0;
  const needed = wanted * bitsPerMember + spare;
  let [bits, power, capacity] = [Math.max(1, Math.floor(needed)), 0, wanted];
  if (!(options & Option.exactSize)) {
    for (bits = 1; bits <= needed; bits *= 2) power++;
    capacity += Math.floor(Math.floor(bits - needed) / bitsPerMember);
  }
  const bytes = Math.ceil(bits / wordBits) * (wordBits / 8);
  const hashes = hashesFor(bitsPerMember);
  return { capacity, errorRate, bitsPerMember, hashes, bytes, power, members: 0 };
}

/** Returns null if the rate is too small to be halved. */
export function newShape(
  capacity: number,
  errorRate: number,
  expansion: number,
  isScaling: boolean,
): Shape | null {
  const options = Option.exactSize | Option.wideHashes | (isScaling ? 0 : Option.nonScaling);
  const first = isScaling ? errorRate / 2 : errorRate;
  return first === 0 ? null : { options, expansion, layers: [newLayer(capacity, first, options)] };
}

/** Returns the layer that follows the last one, or null if there can be none. */
export function nextLayer({ options, expansion, layers }: Shape): Layer | null {
  const { capacity, errorRate } = layers.at(-1)!;
  if (expansion === 0 || errorRate / 2 === 0 || layers.length >= agreedLimits.bloomLayersMax)
    return null;
  return newLayer(capacity * expansion, errorRate / 2, options);
}

export function sumOf({ layers }: Shape, field: 'capacity' | 'bytes' | 'members'): number {
  let sum = 0;
  for (const layer of layers) sum += layer[field];
  return sum;
}

/** Validates a shape from a payload or chunk. `members` is the total that the source claims. */
export function isSound(shape: Shape, members: number): boolean {
  const { options, expansion, layers } = shape;
  const isKnown = options >= 0 && options <= allOptions && (options & ~allOptions) === 0;
  return (
    isKnown &&
    isWithin(expansion, 0, 2 ** 32 - 1) &&
    isWithin(layers.length, 1, agreedLimits.bloomLayersMax) &&
    layers.every(isSoundLayer) &&
    Number.isSafeInteger(sumOf(shape, 'capacity')) &&
    Number.isSafeInteger(members) &&
    members === sumOf(shape, 'members')
  );
}

function isSoundLayer(layer: Layer): boolean {
  const { capacity, errorRate, bitsPerMember, hashes, bytes, power, members } = layer;
  return (
    capacity >= 1 &&
    members >= 0 &&
    errorRate > 0 &&
    errorRate < 1 &&
    isWithin(hashes, 1, agreedLimits.bloomHashesMax) &&
    hashes === hashesFor(bitsPerMember) &&
    bytes >= 1 &&
    isWithin(power, 0, 63) &&
    2 ** power <= bytes * 8
  );
}

const isWithin = (value: number, least: number, most: number) => value >= least && value <= most;

/** The sizes in BF.SCANDUMP's header: one layer's description, and the fields before the layers. */
export const layerBytes = 53;
export const headBytes = 20;

const wideAt = (view: DataView, at: number) =>
  view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;

function setWideAt(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 2 ** 32, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}

export function writeLayer(view: DataView, at: number, layer: Layer): void {
  setWideAt(view, at, layer.bytes);
  setWideAt(view, at + 8, layer.bytes * 8);
  setWideAt(view, at + 16, layer.members);
  view.setFloat64(at + 24, layer.errorRate, true);
  view.setFloat64(at + 32, layer.bitsPerMember, true);
  view.setUint32(at + 40, layer.hashes, true);
  setWideAt(view, at + 44, layer.capacity);
  view.setUint8(at + 52, layer.power);
}

/** Decodes a layer. If its byte and bit counts disagree, `bytes` is 0, so isSound() rejects it. */
export function layerAt(view: DataView, at: number): Layer {
  const bytes = wideAt(view, at);
  return {
    capacity: wideAt(view, at + 44),
    errorRate: view.getFloat64(at + 24, true),
    bitsPerMember: view.getFloat64(at + 32, true),
    hashes: view.getUint32(at + 40, true),
    bytes: wideAt(view, at + 8) === bytes * 8 ? bytes : 0,
    power: view.getUint8(at + 52),
    members: wideAt(view, at + 16),
  };
}

export const headerBytes = (layers: number) => headBytes + layers * layerBytes;

/** Returns the first chunk of BF.SCANDUMP. */
export function headerOf(shape: Shape): Uint8Array {
  const { options, expansion, layers } = shape;
  const bytes = new Uint8Array(headerBytes(layers.length));
  const view = new DataView(bytes.buffer);
  setWideAt(view, 0, sumOf(shape, 'members'));
  view.setUint32(8, layers.length, true);
  view.setUint32(12, options, true);
  view.setUint32(16, expansion, true);
  for (const [nth, layer] of layers.entries()) writeLayer(view, headerBytes(nth), layer);
  return bytes;
}

/** Reads the header with which these bytes begin. Returns null if it is damaged. */
export function shapeIn({ buffer, byteOffset, length }: Uint8Array): Shape | null {
  if (length < headBytes) return null;
  const view = new DataView(buffer, byteOffset, length);
  const count = view.getUint32(8, true);
  if (count > agreedLimits.bloomLayersMax || length < headerBytes(count)) return null;
  const layers = Array.from({ length: count }, (_, nth) => layerAt(view, headerBytes(nth)));
  const shape = { options: view.getUint32(12, true), expansion: view.getUint32(16, true), layers };
  return isSound(shape, wideAt(view, 0)) ? shape : null;
}
