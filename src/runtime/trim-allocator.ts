/**
 * Returns the free pages of glibc's allocator to the system. By itself, glibc only returns those at
 * the end of its heap, so one small buffer can pin the memory of many large ones. Node.js has no
 * API for this, so we call malloc_trim(3) through the koffi FFI library.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Logger } from '../log.js';

type Trim = (keptBytes: number) => void;

interface ForeignFunctions {
  load(library: string): { func(declaration: string): Trim };
}

/** Returns a function that trims the allocator. If koffi can't be loaded, it warns once instead. */
export function allocatorTrimmer(
  logger: Pick<Logger, 'warn'>,
  load: (name: string) => ForeignFunctions = createRequire(import.meta.url),
): () => void {
  // Other allocators return their free pages by themselves.
  if (!usesGlibc()) return () => {};
  try {
    const trim = load('koffi').load('libc.so.6').func('int malloc_trim(size_t)');
    return () => trim(0);
  } catch (error) {
    const text =
      'failed to load koffi, so expensive commands may exceed memory-limit: install tgcache ' +
      'on this machine, including its optional dependencies';
    let hasWarned = false;
    return () => {
      if (!hasWarned) logger.warn({ error: String(error) }, text);
      hasWarned = true;
    };
  }
}

export function usesGlibc(): boolean {
  const libraries = '/proc/self/maps';
  return existsSync(libraries) && /\/libc(\.so\.6|-2\.)/.test(readFileSync(libraries, 'latin1'));
}
