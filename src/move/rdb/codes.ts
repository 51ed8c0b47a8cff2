/** The first bytes of records that are not keys. That of a key is the kind of its value. */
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
