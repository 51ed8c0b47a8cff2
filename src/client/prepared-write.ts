/** Combines the outcome of a cache's write with that of the commands that are sent ahead of it. */
import { UncertainError } from './connect/outcome.js';
import { TgcacheError } from './errors.js';

/**
 * Returns the write's reply once both have ended. A node may refuse the preparation, such as the
 * deletion of a lease, and execute the write. The error must then not claim that nothing happened.
 */
export async function prepared<T>(preparation: Promise<unknown>, write: Promise<T>): Promise<T> {
  // If the write fails too, its error is the one that matters.
  preparation.catch(() => {});
  const reply = await write;
  await preparation.catch((error: unknown) => {
    if (!(error instanceof TgcacheError && error.code === 'TIMEOUT')) throw error;
    throw new UncertainError('write', `only a part of it was executed (${error.message})`, error);
  });
  return reply;
}
