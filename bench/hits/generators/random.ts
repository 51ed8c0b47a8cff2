/** Seeded distributions. The published hit ratios depend on these exact sequences. */

/** The sfc32 generator. */
export class Random {
  private a: number;
  private b = 0x243f6a88;
  private c = 0xb7e15162 | 0;
  private counter: number;

  constructor(seed: number) {
    this.a = 0x9e3779b9 ^ seed;
    this.counter = (seed * 2654435761) | 1;
    for (let round = 0; round < 15; round++) this.fraction();
  }

  /** Returns a number that is at least 0 and less than 1. */
  fraction(): number {
    const { a, b, c, counter } = this;
    const result = (a + b + counter) | 0;
    this.counter = (counter + 1) | 0;
    this.a = b ^ (b >>> 9);
    this.b = (c + (c << 3)) | 0;
    this.c = (((c << 21) | (c >>> 11)) + result) | 0;
    return (result >>> 0) / 2 ** 32;
  }

  below(limit: number): number {
    return Math.floor(this.fraction() * limit);
  }

  logNormal(mean: number, sigma: number): number {
    let uniform = 0;
    while (uniform === 0) uniform = this.fraction();
    const normal = Math.sqrt(-2 * Math.log(uniform)) * Math.cos(2 * Math.PI * this.fraction());
    return Math.exp(Math.log(mean) - (sigma * sigma) / 2 + sigma * normal);
  }

  /** Returns a function that draws an index by its weight, using Walker's alias method. */
  weighted(weights: readonly number[]): () => number {
    const total = weights.reduce((sum, weight) => sum + weight, 0);
    const odds = weights.map((weight) => (weight * weights.length) / total);
    const aliases = weights.map((_, at) => at);
    const small = aliases.filter((at) => odds[at]! < 1);
    const large = aliases.filter((at) => odds[at]! >= 1);
    while (small.length > 0 && large.length > 0) {
      const [taker, giver] = [small.pop()!, large.pop()!];
      aliases[taker] = giver;
      odds[giver] = odds[giver]! + odds[taker]! - 1;
      (odds[giver] < 1 ? small : large).push(giver);
    }
    return () => {
      const at = this.below(weights.length);
      return this.fraction() < odds[at]! ? at : aliases[at]!;
    };
  }

  /** Returns a function that draws a rank below `count` according to Zipf's law. */
  zipf(count: number, exponent: number): () => number {
    return this.weighted(Array.from({ length: count }, (_, rank) => 1 / (rank + 1) ** exponent));
  }
}
