/** Operations on bytes, for code that must get the same results as the commands. */
export { copyBytes, equalBytes } from '../bytes/byte-ranges.js';
export { Crc64 } from '../bytes/crc64.js';
export { Escapes } from '../bytes/escapes.js';
export { globMatches, globMatchesRange } from '../bytes/glob.js';
export { latin1Bytes, latin1Text } from '../bytes/latin1.js';
export { parseInt64 } from '../bytes/numbers.js';
export { decodePrefix, encodePrefix, startsWith } from '../bytes/prefixes.js';
export { Prng } from '../bytes/prng.js';
export { hashBytes, rehash } from '../keyspace/records/key-hash.js';
