/** Applies the bound on undecided histories to every test file, however it runs its seeds. */
import { afterAll, beforeAll } from 'vitest';
import { assertMostlyDecided, checkedHistories } from './undecided.js';

beforeAll(() => void Object.assign(checkedHistories, { seeds: 0, undecided: 0 }));
afterAll(() => assertMostlyDecided(checkedHistories));
