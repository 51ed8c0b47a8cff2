/**
 * The RDB opcodes, which start the records that aren't keys. A key's record starts with its value
 * type instead, which this code calls its "kind".
 */
export const Code = {
  end: 255,
  database: 254,
  dueSeconds: 253,
  dueMs: 252,
  field: 250,
  moduleData: 247,
  oldFunctions: 246,
  library: 245,
} as const;
