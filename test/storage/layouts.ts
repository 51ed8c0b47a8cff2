/** The layouts of a data directory, for tests that hold for each of them. */
import type { Layout } from '../../src/storage/layout.js';

export const layouts: readonly Layout[] = ['leveldb', 'files'];
