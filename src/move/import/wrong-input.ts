/**
 * Gives helpful errors when `import file` is given a directory, a server address or a missing file.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { CommandError } from '../../admin/command-error.js';
import { appendOnlyAdvice } from '../file-error.js';

/** Throws CommandError unless `name` is a file, a pipe, or `-` for standard input. */
export function checkInputFile(name: string): void {
  if (name === '-') return;
  if (!existsSync(name)) throw new CommandError(whyMissing(name));
  if (!statSync(name).isDirectory()) return;
  const files = readdirSync(name);
  const rdb = files.find((file) => file.endsWith('.rdb') && !file.endsWith('.base.rdb'));
  const isAppendOnly = files.some((file) => /\.(aof|manifest)$|^appendonlydir$/.test(file));
  if (isAppendOnly) {
    const older =
      rdb === undefined ? '' : `. ${rdb} in that directory may be missing recent writes`;
    throw new CommandError(`${name} has an append-only file: ${appendOnlyAdvice}${older}`);
  }
  const example = rdb === undefined ? '' : `, such as ${rdb} in that directory`;
  throw new CommandError(`${name} is a directory: specify an RDB, JSON or CSV file${example}`);
}

function whyMissing(name: string): string {
  const asUrl =
    'specify a running server as redis://USER:PASSWORD@HOST:PORT, or use rediss:// for TLS';
  // Don't repeat the name in these two errors, because it may contain a password.
  if (name.includes('://')) return `this kind of URL is not supported: ${asUrl}`;
  if (/@.*:\d+(\/\d*)?$/.test(name)) return `there is no such file: ${asUrl}`;
  if (!/^[^/]+:\d+$|^localhost$|^[\d.]+$/.test(name)) return `there is no file ${name}`;
  const address = /^\d+$/.test(name) ? `127.0.0.1:${name}` : name;
  return `there is no file ${name}. For a running server, use: import follow redis://${address}`;
}
