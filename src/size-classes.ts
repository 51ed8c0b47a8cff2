/**
 * Size classes for pooled buffers. With four per doubling, buffers can be reused for values of
 * varying sizes, and rounding up wastes less than a fifth of a buffer.
 */

/** Rounds a length up to its size class. For example, 65 to 80 bytes all become 80. */
export function roundedBytes(bytes: number): number {
  // The largest power of two below `bytes` is 2 ** (31 - clz32(bytes - 1)). The step is a quarter
  // of that, hence 29.
  const step = 2 ** Math.max(0, 29 - Math.clz32(bytes - 1));
  return Math.ceil(bytes / step) * step;
}
