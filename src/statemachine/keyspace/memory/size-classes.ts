/**
 * The slab's block sizes (size classes): multiples of 8 bytes up to 128, and then eight classes per
 * doubling up to 256 KiB, such as 144, 160 ... 256, 288. Rounding up to a class wastes at most 7
 * bytes or an eighth of the requested size.
 */
import { assert } from '../../../errors.js';
import { SIZE_CLASSES } from './header.js';

/** Longer entries get a buffer of their own. */
export const BLOCK_BYTES_MAX = 256 * 1024;

/** `length` must be from 0 to BLOCK_BYTES_MAX. */
export function sizeClassOf(length: number): number {
  if (length <= 128) return length <= 8 ? 0 : ((length + 7) >>> 3) - 1;
  // Each doubling above 2^7 bytes has 8 classes, and the top four bits of `length - 1` pick one.
  // They range from 8 to 15 rather than 0 to 7, so we add 8 instead of 16 to skip the first 16
  // classes.
  const exponent = 31 - Math.clz32(length - 1);
  return (exponent - 7) * 8 + ((length - 1) >>> (exponent - 3)) + 8;
}

/** Returns the size of a block in bytes. */
export function classBytes(sizeClass: number): number {
  if (sizeClass < 16) return (sizeClass + 1) * 8;
  // `step` counts the doublings above 128. Each has classes of 9 to 16 times 2^(step + 4) bytes.
  const step = (sizeClass - 16) >>> 3;
  return (((sizeClass - 16) & 7) + 9) << (step + 4);
}

assert(sizeClassOf(BLOCK_BYTES_MAX) === SIZE_CLASSES - 1, 'classes end at the largest block');
