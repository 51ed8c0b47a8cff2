/** Restores what a test file has replaced, because other files run in the same process later. */
import { afterAll, vi } from 'vitest';

afterAll(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});
