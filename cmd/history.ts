/** Implements `log list` and `backup extract`, which read the directory of a stopped node. */
import { withHistory } from '../src/admin/restore/data-directories.js';
import { extractBackup, parseBefore } from '../src/admin/restore/extract.js';
import { formatRow, type LogFilter, listLog } from '../src/admin/restore/log-list.js';
import { checkOutputFile, outputOf } from './data-files.js';
import { type OfflineOptions, offlineConfig, ShorterLog } from './offline-node.js';
import { say } from './terminal.js';

export type HistoryOptions = OfflineOptions & LogFilter & { before?: string; json?: true };

export async function list(options: HistoryOptions): Promise<void> {
  const format = options.json ? JSON.stringify : formatRow;
  await readHistory(options, async (history) => {
    for await (const rows of listLog(history, options, say)) {
      const text = rows.map((row) => `${format(row)}\n`).join('');
      // Stop if the write fails, because a reader such as `head` has closed the pipe.
      if (await new Promise((done) => process.stdout.write(text, done))) return;
    }
  });
}

export async function extract(file: string, options: HistoryOptions): Promise<void> {
  const before = parseBefore(options.before);
  await checkOutputFile(file);
  // This loads the whole server, which `log list` doesn't need.
  const { replayHost } = await import('../src/assembly/replay-host.js');
  await readHistory(options, async (history, directory) => {
    const { pieces, notes } = await extractBackup(history, before, await replayHost(directory));
    await outputOf(file).write(pieces);
    for (const note of notes) say(note);
  });
}

async function readHistory(
  options: OfflineOptions,
  read: Parameters<typeof withHistory>[1],
): Promise<void> {
  const config = await offlineConfig(options, "a node's data directory");
  await withHistory(config, read, new ShorterLog(options).accept);
}
