/** Decodes and validates a vector of any supported type into a float array, with no loss. */

export type Vector = Float32Array | Float64Array;

export const vectorTypes = ['FLOAT32', 'FLOAT64', 'FLOAT16', 'BFLOAT16'] as const;
export type VectorType = (typeof vectorTypes)[number];

/** If a vector's squared length is in this range, distances can't overflow or lose precision. */
const [SQUARES_MIN, SQUARES_MAX] = [1e-120, 1e120];

/** A 16-bit floating-point format (FLOAT16 or BFLOAT16): a sign, an exponent and a fraction. */
class ShortFloat {
  private readonly bias: number;
  private readonly largest: number;
  /**
   * The value of the fraction's lowest bit for each exponent. The last exponent means infinity or
   * NaN.
   */
  private readonly units: Float64Array;

  constructor(private readonly fractionBits: number) {
    const length = 1 << (15 - fractionBits);
    this.bias = length / 2 - 1;
    this.units = Float64Array.from({ length }, (_, exponent) =>
      exponent === length - 1
        ? Number.NaN
        : 2 ** (Math.max(1, exponent) - this.bias - fractionBits),
    );
    this.largest = this.decode(0x7fff - (1 << fractionBits));
  }

  decode(bits: number): number {
    const one = 1 << this.fractionBits;
    const exponent = (bits & 0x7fff) >>> this.fractionBits;
    const digits = (bits & (one - 1)) | (exponent === 0 ? 0 : one);
    return (1 - 2 * (bits >>> 15)) * digits * this.units[exponent]!;
  }

  /** Returns the nearest number of this type, or NaN if it is too large. */
  round(number: number): number {
    const exponent = Math.max(0, Math.floor(Math.log2(Math.abs(number))) + this.bias);
    // The last bit of `shift` is worth one unit, so adding it rounds to nearest, ties to even.
    const shift = 1.5 * 2 ** 52 * (this.units[exponent] ?? Number.NaN);
    const rounded = number + shift - shift;
    return Math.abs(rounded) <= this.largest ? rounded : Number.NaN;
  }
}

const shortFloats = {
  FLOAT16: new ShortFloat(10),
  BFLOAT16: new ShortFloat(7),
  FLOAT32: null,
  FLOAT64: null,
};

export class VectorBuffer {
  readonly numbers: Vector;
  readonly encodedBytes: number;
  private readonly short: ShortFloat | null;

  constructor(
    readonly type: VectorType,
    dimensions: number,
  ) {
    this.numbers = type === 'FLOAT64' ? new Float64Array(dimensions) : new Float32Array(dimensions);
    this.short = shortFloats[type];
    this.encodedBytes = this.short === null ? this.numbers.byteLength : 2 * dimensions;
  }

  /** True if distances to these numbers can be computed. */
  get isValid(): boolean {
    const { numbers } = this;
    let squares = 0;
    for (let nth = 0; nth < numbers.length; nth++) squares += numbers[nth]! * numbers[nth]!;
    return squares < SQUARES_MIN ? numbers.every((each) => each === 0) : squares <= SQUARES_MAX;
  }

  /** Returns false unless the bytes are a valid vector. */
  decode(bytes: Uint8Array): boolean {
    const { numbers, short } = this;
    if (bytes.length !== this.encodedBytes) return false;
    if (short === null) new Uint8Array(numbers.buffer).set(bytes);
    else {
      for (let nth = 0; nth < numbers.length; nth++) {
        numbers[nth] = short.decode(bytes[2 * nth]! | (bytes[2 * nth + 1]! << 8));
      }
    }
    return this.isValid;
  }

  /** Sets one component from a JSON number, rounding it to the vector's type. */
  set(nth: number, number: number): void {
    this.numbers[nth] = this.short === null ? number : this.short.round(number);
  }
}
