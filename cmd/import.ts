/**
 * Implements `tgcache-node import`, which sets the keys of a file in a running cluster. An RDB file
 * is read twice: first to the end, so that a damaged one is refused before anything is imported.
 * Pipes can be read only once.
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { FileError } from '../src/move/file-error.js';
import { importFile } from '../src/move/files/import-file.js';
import type { ImportResult } from '../src/move/files/key-sender.js';
import { KeySender } from '../src/move/files/key-sender.js';
import { isRdb, RdbError } from '../src/move/rdb/rdb-reader.js';
import { globMatches } from '../src/statemachine/bytes/glob.js';
import { backupInput, nameOfInput, say, sizeText } from './backup.js';
import { CommandError } from './command-error.js';
import { confirm } from './confirm.js';
import type { ImportOptions } from './data-commands.js';
import { changesBySettings } from './import-settings.js';
import { nodesOf, print } from './member-commands.js';
import { OnceWriter } from './once-writer.js';
import { RdbContent } from './rdb-content.js';

/** At most this many keys are set at the same time. */
const keysAtOnce = 3000;
/** Longest value that a node accepts. */
const valueBytesMax = 512 * 1024 * 1024;
const reportEveryMs = 3000;

/** Which keys are imported, and where to. */
export class Choice {
  private readonly pattern: Buffer | null;
  private readonly moves: ReadonlyMap<number, number>;

  constructor({ match, db }: ImportOptions) {
    this.pattern = match === undefined ? null : Buffer.from(match);
    this.moves = new Map(db);
  }

  /** Functions belong to no database and have no keys. */
  get isAll(): boolean {
    return this.pattern === null && this.moves.size === 0;
  }

  readonly databaseOf = (from: number): number | null =>
    this.moves.size === 0 ? from : (this.moves.get(from) ?? null);

  readonly isWanted = (key: Uint8Array): boolean =>
    this.pattern === null || globMatches(this.pattern, key);
}

export async function importKeys(file: string, options: ImportOptions): Promise<void> {
  const choice = new Choice(options);
  const content =
    sizeOf(file) !== null || options.check ? await contentOf(file, choice, options) : null;
  if (options.check) {
    if (content !== null) return printContent(content, choice.isAll);
    throw new CommandError(`--check needs an RDB file, and ${nameOfInput(file)} is none`, 2);
  }
  if (content !== null && content.leftOut > 0) {
    say(`${content.leftOut} keys are left out, because their types are not supported:`);
  }
  const { addresses, ...login } = nodesOf(options);
  const writer = await OnceWriter.open(addresses, login);
  try {
    // The keys in JSON and CSV count as those of database 0.
    const database = content === null ? choice.databaseOf(0) : 0;
    if (database !== null && database !== 0) {
      const reply = await writer.select(String(database));
      if (reply instanceof Error) throw new CommandError(`database ${database}: ${reply.message}`);
    }
    const changes = await changesBySettings(writer, content);
    if (changes !== null) await confirm(changes, options.yes === true);
    report(await send(file, writer, choice, content === null, options));
  } finally {
    writer.close();
  }
}

/** Returns null if the file is a pipe, as in `import <(zcat dump.rdb.gz)`. */
function sizeOf(file: string): number | null {
  if (file === '-') return null;
  const stats = statSync(file);
  return stats.isFIFO() ? null : stats.size;
}

/** Returns null if the file is not an RDB file. Throws CommandError if it is damaged. */
async function contentOf(
  file: string,
  choice: Choice,
  { check }: ImportOptions,
): Promise<RdbContent | null> {
  const isWanted = (database: number, key: Uint8Array) =>
    choice.databaseOf(database) !== null && choice.isWanted(key);
  const content = new RdbContent(isWanted, Date.now(), check ? print : () => {});
  let isFirst = true;
  try {
    for await (const part of partsOf(file, 'checked')) {
      if (isFirst && !isRdb(part)) return null;
      isFirst = false;
      content.add(part);
    }
    if (isFirst) return null;
    content.end();
    // The base of an append-only file since Redis 7. Its other files contain commands.
    if (content.fields.get('aof-base') === '1') {
      say(
        'The file lacks the writes after the last rewrite of the append-only file. To get all ' +
          'keys, start Redis with its files, and save an RDB file with redis-cli --rdb.',
      );
    }
    return content;
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    throw new CommandError(`${nameOfInput(file)}: ${error.message}; nothing was imported`);
  }
}

async function send(
  file: string,
  writer: OnceWriter,
  choice: Choice,
  hasLines: boolean,
  options: ImportOptions,
): Promise<ImportResult> {
  const sendCommand = (words: Parameters<OnceWriter['write']>[0]) =>
    words[0] === 'SELECT' ? writer.select(String(words[1])) : writer.write(words);
  const sender = new KeySender(sendCommand, {
    keepsKnown: options.replace !== true,
    keysAtOnce,
    onRefusal: ({ line, why }) => print(hasLines ? `line ${line}: ${why}` : why),
  });
  const { databaseOf, isAll, isWanted } = choice;
  try {
    await importFile(partsOf(file, 'imported', options.rate), sender, {
      ...{ valueBytesMax, databaseOf, isWanted, takesFunctions: isAll },
      onGrow: () => {},
      nowMs: Date.now,
    });
    return await sender.end();
  } catch (error) {
    const isOfFile = error instanceof FileError;
    const place = isOfFile ? `${nameOfInput(file)}: ` : '';
    const { message } = error as Error;
    // If a node was lost, it may never answer for the keys that were sent last.
    const isSure = isOfFile && (await sender.end().then(Boolean, () => false));
    if (isSure && sender.settled === 0) {
      throw new CommandError(`${place}${message}; no keys were imported`);
    }
    const first = isOfFile ? 'mend the file and ' : '';
    throw new CommandError(
      `${place}${message}; ${sender.settled} keys were imported before. To continue, ${first}run ` +
        'the same command again with --replace',
    );
  }
}

/** Yields the parts of the file, at most `rate` bytes per second, and prints the progress. */
async function* partsOf(
  file: string,
  done: string,
  rate = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  const all = sizeOf(file);
  const begunAtMs = performance.now();
  let reportedAtMs = begunAtMs;
  let bytes = 0;
  for await (const part of backupInput(file)) {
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

function report({ set, kept, expired, refused }: ImportResult): void {
  const rest = [
    ...(kept === 0 ? [] : [`${kept} existed already and were kept (--replace replaces them)`]),
    ...(expired === 0 ? [] : [`${expired} had expired`]),
    ...(refused === 0 ? [] : [`${refused} were refused, as listed`]),
  ];
  const text = [`${set} keys were imported`, ...rest].join(', ');
  if (kept > 0 || refused > 0) throw new CommandError(text);
  say(text);
}

function printContent(content: RdbContent, takesFunctions: boolean): void {
  const { bytes, expired, fields, keys, keysIn, leftOut, lasting, libraries, types } = content;
  const version = fields.get('valkey-ver') ?? fields.get('redis-ver');
  const name = fields.has('valkey-ver') ? 'Valkey' : 'Redis';
  const savedAt = Number(fields.get('ctime') ?? 0);
  const databases = [...keysIn].map(([database, count]) => `${count} in database ${database}`);
  const lines = [
    ...(version === undefined ? [] : [['saved by', `${name} ${version}`]]),
    ...(savedAt === 0 ? [] : [['saved at', new Date(savedAt * 1000).toISOString()]]),
    ['keys', databases.join(', ') || '0'],
    ['types', [...types].map(([type, count]) => `${count} ${type}`).join(', ') || '-'],
    ['with expiry', `${keys - lasting}, and ${expired} that have expired`],
    ['memory', `about ${sizeText(bytes)} of maxmemory`],
    ['functions', `${libraries} libraries${takesFunctions ? '' : ', not with --match or --db'}`],
    ['left out', `${leftOut} keys${leftOut === 0 ? '' : ', as listed'}`],
  ];
  const text = lines.map(([title, value]) => `${title!.padEnd(11)}  ${value}`).join('\n');
  print(`The file is complete and undamaged.\n${text}`);
}
