/**
 * Makes glibc's allocator return its free pages to the system. By itself, glibc only returns those
 * at the end of its heap, so one small buffer can pin the memory of many large ones. Node.js has no
 * API for this, so we call malloc_trim(3) and mallopt(3) through the koffi FFI library.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { MiB } from '../limits.js';
import type { Logger } from '../log.js';
import type { Heap } from './heap.js';

type Allocator = Pick<Heap, 'trimAllocator' | 'limitReleasedMemory'>;

interface ForeignFunctions {
  load(library: string): { func(declaration: string): (...numbers: number[]) => void };
}

/** The parameters of mallopt(3), as malloc.h numbers them. */
const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
/**
 * The value of both thresholds once they are limited. glibc would raise them to 64 and 32 MiB, and
 * each thread's heap could then end in that much free memory, which malloc_trim(3) doesn't return.
 * Values of a few MiB stay below this size, so they still reuse each other's pages.
 */
const thresholdBytes = 4 * MiB;

/** If koffi can't be loaded, the returned functions warn once instead of doing their work. */
export function loadAllocator(
  logger: Pick<Logger, 'warn'>,
  load: (name: string) => ForeignFunctions = createRequire(import.meta.url),
): Allocator {
  // Other allocators return their free pages by themselves.
  if (!usesGlibc()) return { trimAllocator: () => {}, limitReleasedMemory: () => {} };
  try {
    const libc = load('koffi').load('libc.so.6');
    const trim = libc.func('int malloc_trim(size_t)');
    const setParameter = libc.func('int mallopt(int, int)');
    return {
      trimAllocator: () => trim(0),
      limitReleasedMemory() {
        setParameter(M_TRIM_THRESHOLD, thresholdBytes);
        setParameter(M_MMAP_THRESHOLD, thresholdBytes);
      },
    };
  } catch (error) {
    const text =
      'failed to load koffi, so the node may exceed memory-limit: install tgcache on this ' +
      'machine, including its optional dependencies';
    let hasWarned = false;
    const warnOnce = () => {
      if (!hasWarned) logger.warn({ error: String(error) }, text);
      hasWarned = true;
    };
    return { trimAllocator: warnOnce, limitReleasedMemory: warnOnce };
  }
}

export function usesGlibc(): boolean {
  const libraries = '/proc/self/maps';
  return existsSync(libraries) && /\/libc(\.so\.6|-2\.)/.test(readFileSync(libraries, 'latin1'));
}
