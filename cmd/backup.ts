/**
 * Implements `tgcache-node backup`, which writes the state of a running cluster at one log index to
 * a file or to standard output, and checks such files.
 */
import { createReadStream } from 'node:fs';
import { describeState } from '../src/admin/restore/describe.js';
import { readBackup } from '../src/admin/restore/restore.js';
import { checkBackupTarget, writeBackupFile } from '../src/storage/backup-file.js';
import { type BackupHead, BackupReader } from '../src/storage/backup-format.js';
import { type BackupSource, Interrupted, openBackupSource } from './backup-source.js';
import { CommandError } from './command-error.js';
import type { BackupOptions } from './data-commands.js';
import { type NodesOptions, nodesOf } from './member-commands.js';

/** Number of nodes that may fail during a backup, as in a rolling restart. */
const triesMax = 3;
/** After these the incomplete file is deleted. */
const signals = ['SIGINT', 'SIGTERM'] as const;
/** Interval in ms at which the progress is printed. */
const reportEveryMs = 3000;

/** Returns the bytes of a backup, from standard input if the name is -. */
export function backupInput(file: string): AsyncIterable<Uint8Array> {
  return file === '-' ? process.stdin : createReadStream(file, { highWaterMark: 1024 * 1024 });
}

export const nameOfInput = (file: string) => (file === '-' ? 'standard input' : file);

/** Returns a function that prints the progress from time to time. */
export function progress(what: string): (head: BackupHead, bytes: number) => void {
  let reportedAtMs = performance.now();
  return ({ bytes: all }, bytes) => {
    if (performance.now() - reportedAtMs < reportEveryMs) return;
    reportedAtMs = performance.now();
    say(`  ${what} ${sizeText(bytes)} of ${sizeText(all)}`);
  };
}

export function sizeText(bytes: number): string {
  return bytes < 1e6 ? `${Math.ceil(bytes / 1000)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}

/** Standard output may be the backup itself. */
export function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

export async function check(file: string): Promise<void> {
  const { head, digest, machine } = await readBackup(
    nameOfInput(file),
    backupInput(file),
    progress('read'),
  );
  const { index, clusterId, node, version, takenAtMs, bytes } = head;
  const lines = [
    ['taken', `${new Date(takenAtMs).toISOString()} by ${node}, version ${version}`],
    ['cluster', clusterId],
    ['log index', String(index)],
    ['digest', digest],
    ['size', sizeText(bytes)],
    ...describeState(machine),
  ];
  const width = Math.max(...lines.map(([name]) => name!.length));
  const text = lines.map(([name, value]) => `${name!.padEnd(width)}  ${value}\n`).join('');
  process.stdout.write(`The backup is complete and undamaged.\n${text}`);
}

export async function backup(file: string, options: BackupOptions): Promise<void> {
  if (file === '-') checkOutput();
  else await checkBackupTarget(file);
  // A file is written again from its beginning, but not what a pipe has already taken.
  await readCluster(options, file !== '-', (source) => copy(source, file));
}

/** Throws CommandError if the file would be written to a terminal. */
export function checkOutput(): void {
  if (!process.stdout.isTTY) return;
  throw new CommandError('standard output is a terminal: name a file, or use a pipe', 2);
}

/**
 * Passes the state of a running cluster to `use`, and repeats that if a node is lost meanwhile and
 * `canRepeat` is true.
 */
export async function readCluster(
  options: NodesOptions,
  canRepeat: boolean,
  use: (source: BackupSource) => Promise<void>,
): Promise<void> {
  const { addresses, ...login } = nodesOf(options);
  let isCancelled = false;
  for (let tries = 1; ; tries++) {
    const source = await openBackupSource(addresses, login);
    const cancel = () => {
      isCancelled = true;
      source.close();
    };
    for (const signal of signals) process.once(signal, cancel);
    try {
      return await use(source);
    } catch (error) {
      if (isCancelled) throw new CommandError('cancelled; nothing was written');
      const mayHelp = error instanceof Interrupted && canRepeat && tries < triesMax;
      if (!mayHelp) throw error;
      say(`${error.message}; trying again`);
    } finally {
      for (const signal of signals) process.off(signal, cancel);
      source.close();
    }
  }
}

async function copy(source: BackupSource, file: string): Promise<void> {
  const name = `the backup from ${source.address}`;
  let written: BackupHead | null = null;
  const report = progress('wrote');
  const pieces = checked(name, source.pieces, (head, bytes) => {
    written = head;
    report(head, bytes);
  });
  await writeOutput(file, pieces);
  const { index, bytes } = written!;
  const target = file === '-' ? 'standard output' : file;
  say(`Wrote the state at log index ${index}, ${sizeText(bytes)}, to ${target}`);
  await source.done().catch((error: Error) => {
    say(`The backup is complete, but the cluster could not record its time: ${error.message}`);
  });
}

/** Writes the pieces to a file, or to standard output if its name is -. */
export async function writeOutput(file: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  if (file === '-') for await (const piece of pieces) await print(piece);
  else await writeBackupFile(file, pieces);
}

/** Passes the pieces on, and checks them as a restore does. */
async function* checked(
  name: string,
  pieces: AsyncIterable<Uint8Array>,
  onProgress: (head: BackupHead, bytes: number) => void,
): AsyncGenerator<Uint8Array, void, void> {
  const passed: Uint8Array[] = [];
  const reader = new BackupReader(name, remembered(pieces, passed));
  const head = await reader.head();
  for await (const _ of reader.chunks()) {
    yield* passed.splice(0);
    onProgress(head, reader.position);
  }
  yield* passed;
}

async function* remembered(
  pieces: AsyncIterable<Uint8Array>,
  passed: Uint8Array[],
): AsyncGenerator<Uint8Array, void, void> {
  for await (const piece of pieces) {
    passed.push(piece);
    yield piece;
  }
}

/** Waits until the reader of standard output has taken the piece. */
function print(piece: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(piece, (error) => {
      if (error == null) resolve();
      else reject(new CommandError(`standard output cannot be written: ${error.message}`));
    });
  });
}
