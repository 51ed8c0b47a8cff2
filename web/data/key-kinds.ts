/** Readable names for value types, and recognition of the client library's own keys. */
import type { KeyId } from './bytes.js';

const typeNames: Readonly<Record<string, string>> = { 'ReJSON-RL': 'JSON', 'MBbloom--': 'bloom' };

/** `type` is the reply of the TYPE command. */
export const typeName = (type: string) => typeNames[type] ?? type;

/** The library marks its bookkeeping keys with a NUL byte followed by one of these words. */
export const isInternalKey = (id: KeyId) =>
  /%00(fills|first|(load|miss|tag|source|line|waits|limit)(:|%3A))/i.test(id);
