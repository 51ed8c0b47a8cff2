/** Finds and reads what each release has written. See README.md in this directory. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { unpack } from 'msgpackr';
import { compiled } from '../../../../harness/processes/shared/compiled.js';

const root = path.join(compiled('..'), 'test/system/cluster/upgrade/released');

export const recordedReleases = readdirSync(root)
  .filter((name) => /^\d+\.\d+\.\d+$/.test(name))
  .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));

export function filesOf(release: string) {
  const dir = path.join(root, release);
  return {
    dir,
    data: path.join(dir, 'data.tar.gz'),
    backup: path.join(dir, 'backup.gz'),
    contents: path.join(dir, 'contents.json'),
    logs: path.join(dir, 'logs.br'),
  };
}

/** A log has a digest after this many entries each, and after its last one. */
export const entriesPerDigest = 50;

export interface RecordedLog {
  readonly entries: readonly Uint8Array[];
  readonly digests: readonly string[];
}

export function logsOf(release: string): Record<string, RecordedLog> {
  return unpack(brotliDecompressSync(readFileSync(filesOf(release).logs)));
}
