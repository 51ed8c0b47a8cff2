/**
 * Stores the data from before a flush in the `undo` directory, so that the flush can be undone.
 * Each file starts with a series of *parts*, which are byte strings with a length and a checksum
 * (backup-format.ts): a header, one part per log entry, and an empty part to end them. A backup of
 * the state before those entries follows. The file's name gives the range of the log that it
 * covers, so a node can list the files without reading them, even if one of them is damaged.
 */
import { createReadStream } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { decodeVerifiedEntry, encodeEntry } from '../codec/log-record.js';
import { seal, unseal } from '../codec/sealed.js';
import { MiB } from '../limits.js';
import type { DiskShare, UndoSpan, UndoStore } from '../ports.js';
import type { Entry } from '../raft/types.js';
import { writeBackupFile } from './backup-file.js';
import { BackupReader, encodePart } from './backup-format.js';
import { exists, freeBytes, syncDirectory } from './files.js';

function nameOf({ from, through, lostKeys, replaced }: UndoSpan): string {
  const numbers = [from.index, through.index, from.unixMs, through.unixMs, lostKeys].join('-');
  return replaced === undefined ? numbers : `${numbers}.${replaced}`;
}

function spanOf(name: string): UndoSpan {
  const [numbers, replaced] = name.split('.') as [string, UndoSpan['replaced']];
  const [from, through, fromMs, throughMs, lostKeys] = numbers.split('-').map(Number);
  return {
    from: { index: from!, unixMs: fromMs! },
    through: { index: through!, unixMs: throughMs! },
    lostKeys: lostKeys!,
    ...(replaced && { replaced }),
  };
}

export class UndoFiles implements UndoStore {
  private readonly folder: string;

  constructor(
    private readonly dataDir: string,
    private readonly diskShare: Pick<DiskShare, 'nodeCount'> = { nodeCount: 1 },
  ) {
    this.folder = path.join(dataDir, 'undo');
  }

  async list(): Promise<UndoSpan[]> {
    return (await this.names())
      .filter((name) => !name.endsWith('.part'))
      .map(spanOf)
      .sort((a, b) => a.through.index - b.through.index);
  }

  async write(span: UndoSpan, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    await mkdir(this.folder, { recursive: true });
    await syncDirectory(this.dataDir);
    await writeBackupFile(path.join(this.folder, nameOf(span)), pieces);
  }

  read(span: UndoSpan, start = 0): AsyncIterable<Uint8Array> {
    return createReadStream(path.join(this.folder, nameOf(span)), { start, highWaterMark: MiB });
  }

  async keepOnly(spans: readonly UndoSpan[]): Promise<void> {
    const kept = spans.map(nameOf);
    for (const name of await this.names()) {
      if (!kept.includes(name)) await rm(path.join(this.folder, name), { force: true });
    }
  }

  async freeBytes(): Promise<number> {
    return (await freeBytes(this.dataDir)) / this.diskShare.nodeCount;
  }

  /** Lists the undo files, including partial ones, but not files that a user has added. */
  private async names(): Promise<string[]> {
    const all = (await exists(this.folder)) ? await readdir(this.folder) : [];
    return all.filter((name) => /^\d+(-\d+){4}(\.disputed|\.outvoted)?(\.\d+\.part)?$/.test(name));
  }
}

/**
 * Yields the bytes of an undo file. `wallAheadMs` is the offset that converts the timestamps of the
 * backup's keyspace to Unix times. `backup` is null if the entries start at the beginning of the
 * log.
 */
export async function* encodeUndo(
  wallAheadMs: number,
  batches: AsyncIterable<readonly Entry[]>,
  backup: AsyncIterable<Uint8Array> | null,
): AsyncGenerator<Uint8Array> {
  yield encodePart(seal([wallAheadMs]));
  for await (const entries of batches) {
    const parts = entries.map((entry) => encodePart(encodeEntry(entry)));
    yield parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }
  yield encodePart(new Uint8Array(0));
  yield* backup ?? [];
}

/**
 * Opens an undo file. Read either its `entries` or its `backup`, not both. @throws TgError CORRUPT
 */
export async function openUndo(store: UndoStore, span: UndoSpan) {
  const name = `undo/${nameOf(span)}`;
  const reader = new BackupReader(name, store.read(span));
  const [wallAheadMs] = unseal(await reader.part(), name) as [number];
  return {
    name,
    wallAheadMs,
    async *entries(): AsyncGenerator<readonly Entry[]> {
      for (let part = await reader.part(); part.length > 0; part = await reader.part()) {
        yield [decodeVerifiedEntry(part)];
      }
    },
    async *backup(): AsyncGenerator<Uint8Array> {
      while ((await reader.part()).length > 0);
      yield* store.read(span, reader.position);
    },
  };
}
