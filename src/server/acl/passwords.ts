/** Hashes and compares passwords. As in Redis, they are stored as SHA-256 in hexadecimal. */

import { createHash, scryptSync, timingSafeEqual } from 'node:crypto';
import type { Random } from '../../ports.js';

/** `password` is latin1 text, with one character per byte. */
export function hashPassword(password: string): string {
  return createHash('sha256').update(password, 'latin1').digest('hex');
}

/** Hashes a password for comparisons only, so that a backup makes guessing it expensive. */
export function hashPasswordSlowly(password: string, salt: string): string {
  return scryptSync(Buffer.from(password, 'latin1'), salt, 32).toString('hex');
}

export function isPasswordHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

/** Compares with all hashes in constant time, so that the duration reveals nothing about them. */
export function isOneOf(hash: string, hashes: readonly string[]): boolean {
  const given = Buffer.from(hash);
  let found = false;
  for (const each of hashes) if (timingSafeEqual(given, Buffer.from(each))) found = true;
  return found;
}

/**
 * Returns a random password with enough hexadecimal digits for `bits` (Redis: getRandomHexChars).
 */
export function randomPassword(bits: number, random: Random): string {
  const digits = Math.ceil(bits / 4);
  return random
    .bytes(Math.ceil(digits / 2))
    .toString('hex')
    .slice(0, digits);
}
