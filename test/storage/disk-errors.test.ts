/** Errors that keep a node from its data are distinguished from damage. */
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { describe, expect, it } from 'vitest';
import { diskErrorKind, readFailed, writeFailed } from '../../src/errors.js';

describe('errors of the operating system', () => {
  const level = (text: string) =>
    new Error('Database failed to open', {
      cause: Object.assign(new Error(`IO error: /d/log/000003.log: ${text}`), {
        code: 'LEVEL_IO_ERROR',
      }),
    });
  /** Builds an error as Node.js does, which has no name for some numbers. */
  const node = (name: keyof typeof constants.errno) => {
    const code = getSystemErrorName(-constants.errno[name]);
    return Object.assign(new Error(`${code}: ${code}, open 'y'`), { code });
  };

  it('a quota is reported by name', () => {
    expect(writeFailed('/d', node('EDQUOT')).message).toContain('EDQUOT');
  });

  // Texts of glibc, musl and macOS.
  it.each([
    ['full', level('No space left on device')],
    ['full', level('Disk quota exceeded')],
    ['full', level('Disc quota exceeded')],
    ['full', node('EDQUOT')],
    ['read-only', level('Read-only file system')],
    ['no-rights', node('EPERM')],
    ['no-files', level('Too many open files in system')],
    ['no-files', level('No file descriptors available')],
    ['device', level('I/O error')],
    ['device', node('EIO')],
    ['device', node('ESTALE')],
    ['no-locks', node('ENOLCK')],
    [null, level('No such file or directory')],
    [null, new Error('Corruption: bad entry in block')],
  ])('%s: %s', (trouble, error) => {
    expect(diskErrorKind(error)).toBe(trouble);
    const syscall = 'code' in error ? Object.assign(error, { syscall: 'open' }) : error;
    expect(readFailed('/d', syscall).code).toBe(trouble === null ? 'CORRUPT' : 'STORAGE_FAILED');
  });
});
