/** Finds the start time of a process on Windows, which has neither /proc nor `ps`. */

import { createRequire } from 'node:module';
import { CommandError } from '../command-error.js';

/** The Windows constants PROCESS_QUERY_LIMITED_INFORMATION and STILL_ACTIVE. */
const queryLimitedInformation = 0x1000;
const stillActive = 259;

type Call = (...values: (number | bigint | Buffer)[]) => number | bigint;
type Kernel = Record<'open' | 'exitCode' | 'times' | 'close', Call>;

let kernel: Kernel | null = null;

function loadKernel(): Kernel {
  try {
    const library = createRequire(import.meta.url)('koffi').load('kernel32.dll');
    const func = (signature: string): Call => library.func(signature);
    return {
      open: func('uintptr_t __stdcall OpenProcess(uint32_t, int, uint32_t)'),
      exitCode: func('int __stdcall GetExitCodeProcess(uintptr_t, void *)'),
      times: func('int __stdcall GetProcessTimes(uintptr_t, void *, void *, void *, void *)'),
      close: func('int __stdcall CloseHandle(uintptr_t)'),
    };
  } catch (error) {
    throw new CommandError(
      `a local cluster on Windows needs the package koffi (${(error as Error).message}); ` +
        'install tgcache on this machine with its optional dependencies',
    );
  }
}

/**
 * Returns null if the process has exited, or if Windows doesn't let us open it, as with its own
 * system processes.
 */
export function windowsStartTime(pid: number): string | null {
  kernel ??= loadKernel();
  const handle = kernel.open(queryLimitedInformation, 0, pid);
  if (!handle) return null;
  try {
    const [code, created, unused] = [Buffer.alloc(4), Buffer.alloc(8), Buffer.alloc(8)];
    if (!kernel.exitCode(handle, code) || !kernel.times(handle, created, unused, unused, unused)) {
      throw new CommandError(`can't tell whether process ${pid} is running`);
    }
    // A process that has exited can still be opened while its parent has a handle to it.
    return code.readUInt32LE() === stillActive ? String(created.readBigUInt64LE()) : null;
  } finally {
    kernel.close(handle);
  }
}
