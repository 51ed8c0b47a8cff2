/**
 * Implements `import file`, which loads a file's keys into a running cluster. An RDB file is read
 * twice, so that a damaged one is rejected before anything is imported. A pipe can only be read
 * once, so it isn't checked in advance.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../../admin/command-error.js';
import { type Input, type Operator, reportEveryMs, sizeText } from '../../admin/operator.js';
import { FileError } from '../file-error.js';
import { importFile } from '../files/import-file.js';
import { type ImportResult, KeySender } from '../files/key-sender.js';
import { Evictions } from '../losses/evictions.js';
import { keyIn, LossLedger } from '../losses/loss-ledger.js';
import { loseKey, loseModuleData } from '../losses/lost-keys.js';
import { isRdb, RdbError } from '../rdb/rdb-reader.js';
import { Choice } from './choice.js';
import { ClusterWriter } from './cluster-writer.js';
import { Destination } from './destination.js';
import type { ImportOptions } from './import-options.js';
import { changesBySettings } from './import-settings.js';
import { RdbContent } from './rdb-content.js';

/** At most this many keys are set at the same time. */
const keysAtOnce = 3000;
/** Longest value that a node accepts. */
const valueBytesMax = 512 * 1024 * 1024;
const evictionAdvice =
  'Keys were evicted: raise maxmemory and maxkeys, and import again with --replace.';

/** Throws CommandError unless everything that was selected from the file reached the cluster. */
export async function importKeys(file: Input, options: ImportOptions): Promise<void> {
  const { confirm, print, say } = options.operator;
  const choice = new Choice(options);
  const content = file.size() === null ? null : await contentOf(file, choice, say);
  if (content !== null && content.leftOut > 0) {
    say(`${content.leftOut} keys will be left out, because their types are not supported:`);
  }
  const writer = await ClusterWriter.open(await Destination.find(options.nodes));
  try {
    // The keys in JSON and CSV count as those of database 0.
    const database = content === null ? choice.databaseOf(0) : 0;
    if (database !== null && database !== 0) {
      const reply = await writer.select(String(database));
      if (reply instanceof Error) throw new CommandError(`database ${database}: ${reply.message}`);
    }
    const changes = await changesBySettings(writer, content);
    if (changes !== null) await confirm(changes);
    const ledger = new LossLedger(print);
    const evictions = new Evictions(writer.shards, ledger, evictionAdvice);
    // If the eviction count can't be read, as without permission, import without checking it. The
    // prompt above has already warned the operator if the cluster's settings couldn't be read.
    const canCount = (await evictions.begin().catch(() => null)) !== null;
    const result = await send(file, writer, choice, content === null, ledger, options);
    if (canCount) await evictions.check();
    say(summaryOf(result, ledger));
  } finally {
    writer.close();
  }
}

/** Returns a summary of the import, or throws it as a CommandError if anything is missing. */
function summaryOf({ set, kept, expired, refused, notKnown }: ImportResult, ledger: LossLedger) {
  const keptText = `${kept} already existed and were kept (use --replace to overwrite them)`;
  const unknownText = `${notKnown} may not have been imported (import again with --replace)`;
  // A child ledger that prints nothing, because the summary already mentions these counts.
  const counted = ledger.part(() => {});
  if (kept > 0) counted.lose({ kind: 'other', name: 'kept' }, keptText);
  if (notKnown > 0) counted.lose({ kind: 'other', name: 'not known' }, unknownText);
  const text = [
    `${set} keys were imported`,
    ...(kept === 0 ? [] : [keptText]),
    ...(notKnown === 0 ? [] : [unknownText]),
    ...(expired === 0 ? [] : [`${expired} had expired`]),
    ...(refused === 0 ? [] : [`${refused} were refused (listed above)`]),
  ].join(', ');
  ledger.check(text, { isListed: true });
  return text;
}

/**
 * Validates and summarizes a file without importing it. Returns null if it isn't an RDB file, and
 * throws CommandError if it is damaged.
 */
export async function contentOf(
  file: Input,
  choice: Choice,
  say: Operator['say'],
  ledger: LossLedger | null = null,
): Promise<RdbContent | null> {
  const isWanted = (database: number, key: Uint8Array) =>
    choice.databaseOf(database) !== null && choice.isWanted(key);
  const content = new RdbContent(isWanted, Date.now(), ledger);
  let isFirst = true;
  try {
    for await (const part of partsOf(file, 'checked', say)) {
      if (isFirst && !isRdb(part)) return null;
      isFirst = false;
      content.add(part);
    }
    if (isFirst) return null;
    content.end();
    if (ledger !== null && choice.isAll) {
      for (const name of content.modules) loseModuleData(ledger, name);
    }
    // Since Redis 7, an append-only file has an RDB base file, with later writes in other files.
    if (content.fields.get('aof-base') === '1') {
      say(
        'The file is missing any writes made since the append-only file was rewritten. To get ' +
          'all keys, start Redis from its files and save an RDB file with redis-cli --rdb.',
      );
    }
    return content;
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    throw new CommandError(`${file.name}: ${error.message}; nothing was imported`);
  }
}

async function send(
  file: Input,
  writer: ClusterWriter,
  choice: Choice,
  /** Whether errors should include line numbers. */
  hasLines: boolean,
  ledger: LossLedger,
  options: ImportOptions,
): Promise<ImportResult> {
  const { say } = options.operator;
  const sender = new KeySender((words) => writer.run(words), {
    keepsKnown: options.replace !== true,
    keysAtOnce,
    onRefusal: ({ line, why }, { database, key }) => {
      const text = hasLines ? `line ${line}: ${why}` : why;
      if (key !== undefined) loseKey(ledger, database!, key, text);
      // A refused line, function library or module record has no key, so make up a unique name.
      else ledger.lose(keyIn(-1, `${line} ${why}`), text);
    },
  });
  const { databaseOf, isAll, isWanted } = choice;
  try {
    await importFile(partsOf(file, 'imported', say, options.rate), sender, {
      valueBytesMax,
      databaseOf,
      isWanted,
      takesFunctions: isAll,
      onGrow: () => {},
      nowMs: Date.now,
    });
    return await sender.end();
  } catch (error) {
    const isOfFile = error instanceof FileError;
    const filePrefix = isOfFile ? `${file.name}: ` : '';
    const { message } = error as Error;
    // If a node was lost, it may never answer for the keys that were sent last.
    const isSure = isOfFile && (await sender.end().then(Boolean, () => false));
    if (isSure && sender.settled === 0) {
      throw new CommandError(`${filePrefix}${message}; no keys were imported`);
    }
    const first = isOfFile ? 'fix the file and ' : '';
    throw new CommandError(
      `${filePrefix}${message}; ${sender.settled} keys were imported before the error. To ` +
        `continue, ${first}run the same command again with --replace`,
    );
  }
}

/** Yields the parts of the file, at most `rate` bytes per second, and prints the progress. */
async function* partsOf(
  file: Input,
  /** The verb for progress messages, such as `imported`. */
  done: string,
  say: Operator['say'],
  rate = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  const all = file.size();
  const begunAtMs = performance.now();
  let reportedAtMs = begunAtMs;
  let bytes = 0;
  for await (const part of file.open()) {
    yield Buffer.from(part.buffer, part.byteOffset, part.length);
    bytes += part.length;
    const tookMs = performance.now() - begunAtMs;
    await sleep(Math.max(0, (bytes / rate) * 1000 - tookMs));
    if (performance.now() - reportedAtMs < reportEveryMs) continue;
    reportedAtMs = performance.now();
    const leftMs = all === null ? null : ((reportedAtMs - begunAtMs) * (all - bytes)) / bytes;
    const left = leftMs === null ? '' : ` of ${sizeText(all!)}, ${Math.ceil(leftMs / 1000)} s left`;
    say(`  ${done} ${sizeText(bytes)}${left}`);
  }
}
