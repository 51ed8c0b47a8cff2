/**
 * Replaces a text file atomically. After a power failure the file has either the old or the new
 * text.
 */
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';

/**
 * The file may contain passwords, so the new one is private until its `mode` is set. If root
 * replaces another user's file, that user remains the owner.
 */
export function replaceFile(file: string, text: string | Uint8Array, mode: number): void {
  const newFile = `${file}.new`;
  rmSync(newFile, { force: true });
  const before = statSync(file, { throwIfNoEntry: false });
  withFile(newFile, 'w', (fd) => {
    writeFileSync(fd, text);
    if (before !== undefined && process.getuid?.() === 0) fchownSync(fd, before.uid, before.gid);
    fchmodSync(fd, mode);
    // If the rename reached the disk before the text, the file would be empty after a power
    // failure.
    fsyncSync(fd);
  });
  renameSync(newFile, file);
  // Windows can't sync a directory.
  if (process.platform !== 'win32') withFile(path.dirname(file), 'r', fsyncSync);
}

function withFile(file: string, flags: 'r' | 'w', use: (fd: number) => void): void {
  const fd = openSync(file, flags, 0o600);
  try {
    use(fd);
  } finally {
    closeSync(fd);
  }
}
