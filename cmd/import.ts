/** Runs `tgcache-node import file` and `import check`. */

import { CommandError } from '../src/admin/command-error.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { sizeText } from '../src/admin/operator.js';
import { Choice } from '../src/move/import/choice.js';
import { contentOf, importKeys } from '../src/move/import/import-keys.js';
import type { RdbContent } from '../src/move/import/rdb-content.js';
import { checkInputFile } from '../src/move/import/wrong-input.js';
import type { LiveImportOptions } from '../src/move/live-import/live-import.js';
import { LossLedger } from '../src/move/losses/loss-ledger.js';
import { isSource, type SourceOptions } from '../src/move/source/source-url.js';
import { anyShardOf } from './connection-options.js';
import { inputOf } from './data-files.js';
import { print, say, terminal } from './terminal.js';

export interface ImportOptions
  extends NodesOptions,
    SourceOptions,
    Omit<LiveImportOptions, 'nodes' | 'operator'> {
  readonly yes?: true;
}

export async function importFromFile(name: string, options: ImportOptions): Promise<void> {
  if (isSource(name))
    throw new CommandError("to import from a running server, use 'import follow'", 2);
  checkInputFile(name);
  const request = { ...options, nodes: anyShardOf(options), operator: terminal(options) };
  await importKeys(inputOf(name), request);
}

export async function checkFile(name: string, options: ImportOptions): Promise<void> {
  if (isSource(name)) {
    throw new CommandError(
      "'import check' needs a file: save one with redis-cli --rdb dump.rdb. To compare a " +
        "running server with the cluster, use 'import compare'",
      2,
    );
  }
  checkInputFile(name);
  const file = inputOf(name);
  const choice = new Choice(options);
  const ledger = new LossLedger(print);
  const content = await contentOf(file, choice, say, ledger);
  if (content === null) {
    throw new CommandError(`'import check' needs an RDB file, and ${file.name} is not one`, 2);
  }
  print(`The file is ${ledger.isEmpty ? 'complete and ' : ''}undamaged.`);
  printContent(content, choice.isAll);
  ledger.check('an import would skip the items listed above', { isListed: true });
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
    ['with expiry', `${keys - lasting}, plus ${expired} that have already expired`],
    ['memory', `about ${sizeText(bytes)} of maxmemory`],
    [
      'functions',
      `${libraries} libraries${takesFunctions ? '' : ' (skipped with --match or --db)'}`,
    ],
    ['left out', `${leftOut} keys${leftOut === 0 ? '' : ' (listed above)'}`],
  ];
  const text = lines.map(([title, value]) => `${title!.padEnd(11)}  ${value}`).join('\n');
  print(text);
}
