/**
 * The XXH3 hash from xxHash, with no seed and the default secret. Redis's DIGEST command uses the
 * 64-bit variant, and XADD's IDMPAUTO option uses the 128-bit one to recognize a duplicate entry by
 * its content. Short inputs are hashed with BigInts, but those would block the node for too long on
 * large inputs. So the main loop, which takes 64 bytes (a "stripe") at a time, splits its 64-bit
 * numbers into 32-bit halves.
 */

const secretHex =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
  'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
  '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
  'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
  '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e';
const secret = Uint8Array.from(secretHex.match(/../g)!, (byte) => Number.parseInt(byte, 16));

const prime32 = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d] as const;
const prime64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const;
const mixer1 = 0x165667919e3779f9n;
const mixer2 = 0x9fb21c651e98df25n;
const mask64 = 2n ** 64n - 1n;
const stripeBytes = 64;
const stripesPerBlock = 16;

/** Reads little-endian numbers from the input or the secret. */
class Words {
  private readonly view: DataView;

  constructor(readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  u32(at: number): number {
    return this.view.getUint32(at, true);
  }

  u64(at: number): bigint {
    return this.view.getBigUint64(at, true);
  }
}

/** The secret. The offsets into it, like all shifts and multipliers here, are defined by XXH3. */
const key = new Words(secret);

/** Returns unsigned 64 bits. */
export function xxh3(bytes: Uint8Array): bigint {
  const input = new Words(bytes);
  const { length } = bytes;
  if (length <= 16) return hashShort(input, length);
  if (length <= 240) return hashMedium(input, length);
  return accumulated(input, length).merged(BigInt(length) * prime64[0], 11);
}

function rotateLeft(value: bigint, bits: number): bigint {
  return BigInt.asUintN(64, value << BigInt(bits)) | (value >> BigInt(64 - bits));
}

function foldedProduct(a: bigint, b: bigint): bigint {
  const product = a * b;
  return (product & mask64) ^ (product >> 64n);
}

function avalanche(value: bigint): bigint {
  const mixed = BigInt.asUintN(64, (value ^ (value >> 37n)) * mixer1);
  return mixed ^ (mixed >> 32n);
}

function avalancheXxh64(value: bigint): bigint {
  let mixed = BigInt.asUintN(64, (value ^ (value >> 33n)) * prime64[1]);
  mixed = BigInt.asUintN(64, (mixed ^ (mixed >> 29n)) * prime64[2]);
  return mixed ^ (mixed >> 32n);
}

function hashShort(input: Words, length: number): bigint {
  if (length > 8) return hash9To16(input, length);
  if (length >= 4) return hash4To8(input, length);
  if (length === 0) return avalancheXxh64(key.u64(56) ^ key.u64(64));
  const { bytes } = input;
  const first = bytes[0]!;
  const middle = bytes[length >> 1]!;
  const combined = (first << 16) | (middle << 24) | bytes[length - 1]! | (length << 8);
  return avalancheXxh64(BigInt((combined ^ key.u32(0) ^ key.u32(4)) >>> 0));
}

function hash4To8(input: Words, length: number): bigint {
  const joined = BigInt(input.u32(length - 4)) + (BigInt(input.u32(0)) << 32n);
  const mixed = joined ^ key.u64(8) ^ key.u64(16);
  let value = mixed ^ rotateLeft(mixed, 49) ^ rotateLeft(mixed, 24);
  value = BigInt.asUintN(64, value * mixer2);
  value ^= (value >> 35n) + BigInt(length);
  value = BigInt.asUintN(64, value * mixer2);
  return value ^ (value >> 28n);
}

function hash9To16(input: Words, length: number): bigint {
  const low = input.u64(0) ^ key.u64(24) ^ key.u64(32);
  const high = input.u64(length - 8) ^ key.u64(40) ^ key.u64(48);
  const sum = BigInt(length) + swapBytes(low) + high + foldedProduct(low, high);
  return avalanche(BigInt.asUintN(64, sum));
}

function swapBytes(value: bigint): bigint {
  let swapped = 0n;
  for (let left = value, at = 0; at < 8; at++, left >>= 8n)
    swapped = (swapped << 8n) | (left & 255n);
  return swapped;
}

/** Mixes sixteen bytes of the input with sixteen of the secret. */
function mix16(input: Words, at: number, keyAt: number): bigint {
  return foldedProduct(input.u64(at) ^ key.u64(keyAt), input.u64(at + 8) ^ key.u64(keyAt + 8));
}

function hashMedium(input: Words, length: number): bigint {
  let sum = BigInt(length) * prime64[0];
  if (length <= 128) {
    for (let pair = Math.ceil(length / 32) - 1; pair >= 0; pair--) {
      sum += mix16(input, pair * 16, pair * 32);
      sum += mix16(input, length - (pair + 1) * 16, pair * 32 + 16);
    }
    return avalanche(BigInt.asUintN(64, sum));
  }
  for (let part = 0; part < 8; part++) sum += mix16(input, part * 16, part * 16);
  sum = avalanche(BigInt.asUintN(64, sum));
  for (let part = 8; part < length >> 4; part++) sum += mix16(input, part * 16, part * 16 - 125);
  sum += mix16(input, length - 16, 119);
  return avalanche(BigInt.asUintN(64, sum));
}

/** Eight 64-bit numbers, each stored as low and high half. */
class Accumulator {
  private readonly low = new Uint32Array(8);
  private readonly high = new Uint32Array(8);

  constructor() {
    const start = [prime32[2], ...prime64.slice(0, 4), prime32[1], prime64[4], prime32[0]];
    for (const [lane, value] of start.entries()) this.set(lane, BigInt(value));
  }

  private set(lane: number, value: bigint): void {
    this.low[lane] = Number(value & 0xffffffffn);
    this.high[lane] = Number(value >> 32n);
  }

  get(lane: number): bigint {
    return (BigInt(this.high[lane]!) << 32n) | BigInt(this.low[lane]!);
  }

  stripe(input: Words, at: number, keyAt: number): void {
    for (let lane = 0; lane < 8; lane++) {
      const low = input.u32(at + lane * 8);
      const high = input.u32(at + lane * 8 + 4);
      this.add(lane ^ 1, low, high);
      this.addProduct(
        lane,
        (low ^ key.u32(keyAt + lane * 8)) >>> 0,
        (high ^ key.u32(keyAt + lane * 8 + 4)) >>> 0,
      );
    }
  }

  private add(lane: number, low: number, high: number): void {
    const sum = this.low[lane]! + low;
    this.low[lane] = sum;
    this.high[lane] = this.high[lane]! + high + (sum > 0xffffffff ? 1 : 0);
  }

  private addProduct(lane: number, a: number, b: number): void {
    const lowParts = (a & 0xffff) * (b & 0xffff);
    const cross = (a >>> 16) * (b & 0xffff) + (lowParts >>> 16);
    const other = (a & 0xffff) * (b >>> 16) + (cross & 0xffff);
    const high = (a >>> 16) * (b >>> 16) + (cross >>> 16) + (other >>> 16);
    this.add(lane, Math.imul(a, b) >>> 0, high);
  }

  /** Call at the end of each block. */
  scramble(): void {
    for (let lane = 0; lane < 8; lane++) {
      const value = this.get(lane);
      const mixed = value ^ (value >> 47n) ^ key.u64(secret.length - stripeBytes + lane * 8);
      this.set(lane, BigInt.asUintN(64, mixed * BigInt(prime32[0])));
    }
  }

  merged(start: bigint, keyAt: number): bigint {
    let sum = start;
    for (let pair = 0; pair < 4; pair++) {
      const first = this.get(pair * 2) ^ key.u64(keyAt + pair * 16);
      sum += foldedProduct(first, this.get(pair * 2 + 1) ^ key.u64(keyAt + 8 + pair * 16));
    }
    return avalanche(BigInt.asUintN(64, sum));
  }
}

function accumulated(input: Words, length: number): Accumulator {
  const accumulator = new Accumulator();
  const stripes = Math.floor((length - 1) / stripeBytes);
  for (let stripe = 0; stripe < stripes; stripe++) {
    const inBlock = stripe % stripesPerBlock;
    accumulator.stripe(input, stripe * stripeBytes, inBlock * 8);
    if (inBlock === stripesPerBlock - 1) accumulator.scramble();
  }
  accumulator.stripe(input, length - stripeBytes, secret.length - stripeBytes - 7);
  return accumulator;
}

/** Two halves of 64 bits. */
export interface Wide {
  readonly low: bigint;
  readonly high: bigint;
}

/** Returns 128 bits for an input of at least eight bytes. */
export function xxh3Wide(bytes: Uint8Array): Wide {
  const input = new Words(bytes);
  const { length } = bytes;
  if (length <= 16) return length === 8 ? wideOf8(input) : wideOf9To16(input, length);
  if (length <= 240) return wideOfMedium(input, length);
  const accumulator = accumulated(input, length);
  return {
    low: accumulator.merged(BigInt(length) * prime64[0], 11),
    high: accumulator.merged(~(BigInt(length) * prime64[1]), 117),
  };
}

function wideOf8(input: Words): Wide {
  const product = (input.u64(0) ^ key.u64(16) ^ key.u64(24)) * (prime64[0] + 32n);
  const high = ((product >> 64n) + (product << 1n)) & mask64;
  const mixed = (product & mask64) ^ (high >> 3n);
  const low = ((mixed ^ (mixed >> 35n)) * mixer2) & mask64;
  return { low: low ^ (low >> 28n), high: avalanche(high) };
}

function wideOf9To16(input: Words, length: number): Wide {
  const last = input.u64(length - 8);
  const product = (input.u64(0) ^ last ^ key.u64(32) ^ key.u64(40)) * prime64[0];
  const keyed = last ^ key.u64(48) ^ key.u64(56);
  const high = ((product >> 64n) + keyed + (keyed & 0xffffffffn) * BigInt(prime32[1] - 1)) & mask64;
  const low = ((product + (BigInt(length - 1) << 54n)) & mask64) ^ swapBytes(high);
  const whole = ((high << 64n) | low) * prime64[1];
  return { low: avalanche(whole & mask64), high: avalanche((whole >> 64n) & mask64) };
}

function wideOfMedium(input: Words, length: number): Wide {
  let [low, high] = [BigInt(length) * prime64[0], 0n];
  const sumAt = (at: number) => input.u64(at) + input.u64(at + 8);
  const mix32 = (one: number, other: number, keyAt: number) => {
    low = ((low + mix16(input, one, keyAt)) ^ sumAt(other)) & mask64;
    high = ((high + mix16(input, other, keyAt + 16)) ^ sumAt(one)) & mask64;
  };
  if (length <= 128) {
    for (let pair = Math.ceil(length / 32) - 1; pair >= 0; pair--) {
      mix32(pair * 16, length - (pair + 1) * 16, pair * 32);
    }
  } else {
    for (let at = 0; at < 128; at += 32) mix32(at, at + 16, at);
    [low, high] = [avalanche(low), avalanche(high)];
    for (let at = 128; at + 32 <= length; at += 32) mix32(at, at + 16, at - 125);
    mix32(length - 16, length - 32, 103);
  }
  const mixed = low * prime64[0] + high * prime64[3] + BigInt(length) * prime64[1];
  return { low: avalanche((low + high) & mask64), high: -avalanche(mixed & mask64) & mask64 };
}

/** Returns sixteen lower-case digits. */
export function xxh3Hex(bytes: Uint8Array): string {
  return xxh3(bytes).toString(16).padStart(16, '0');
}
