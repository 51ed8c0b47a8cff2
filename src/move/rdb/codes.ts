/**
 * The RDB opcodes, which start the records that aren't keys. A key's record starts with its value
 * type instead, which this code calls its "kind".
 */
export const Code = {
  end: 255,
  database: 254,
  /** `dueSeconds` and `dueMs` give the next key's expiry as a Unix time. */
  dueSeconds: 253,
  dueMs: 252,
  /** A field that describes the file, such as `redis-ver` (Redis: AUX). */
  field: 250,
  moduleData: 247,
  /** Functions in the format of Redis 7.0's release candidates. */
  oldFunctions: 246,
  library: 245,
  /** A list of fields, to which later hashes refer (hash-templates.ts). */
  hashTemplate: 242,
  /** Says that the next key is blessed. Only Redis has it. */
  blessed: 241,
} as const;
