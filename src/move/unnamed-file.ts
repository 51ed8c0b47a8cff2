/**
 * Creates temporary files that are unlinked immediately, so that the operating system deletes them
 * when they are closed, even if the process is killed.
 */
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import path from 'node:path';

export async function openUnnamed(directory: string): Promise<FileHandle> {
  const dir = await mkdtemp(path.join(directory, 'tgcache-copy-'));
  try {
    return await open(path.join(dir, 'keys'), 'wx+', 0o600);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}
