/** Describes an entry for operators: its commands and their keys, but never a value. */
import { Args } from '../../resp/args.js';
import { specByName } from '../commands/client-commands.js';
import { execOpcode, forEachQueued } from '../commands/transaction.js';
import {
  databaseOf,
  decodeSettings,
  opcodeOf,
  PayloadKind,
  PayloadReader,
} from '../entries/batch-format.js';
import { fullName, type KeyspaceSpec } from '../specs/command-spec.js';
import { keyTexts } from '../specs/key-arguments.js';
import { specByOpcode } from './logged-commands.js';

export interface LoggedCommand {
  /** The command in upper case, or for an entry without commands, its kind in lower case. */
  readonly command: string;
  /** Null if the entry holds no commands. */
  readonly database: number | null;
  /** The keys in latin1, or the names of the settings. */
  readonly keys: readonly string[];
}

export function shownName(spec: KeyspaceSpec): string {
  return fullName(spec).toUpperCase();
}

/** Lists a transaction's commands after its EXEC. Commands that scripts call aren't in the log. */
export function listCommands(payload: Uint8Array): LoggedCommand[] {
  const reader = new PayloadReader();
  reader.open(payload);
  if (reader.kind !== PayloadKind.batch) return [describeOther(reader)];
  const found: LoggedCommand[] = [];
  const add = (opcode: number, args: Args, database: number): void => {
    const spec = specByOpcode(opcode);
    if (spec.kind === 'write' && spec.commandAt !== undefined) {
      const wrapped = args.from(spec.commandAt);
      return add(specByName(wrapped.text(0))!.opcode, wrapped, database);
    }
    const isExec = opcode === execOpcode;
    found.push({ command: shownName(spec), database, keys: isExec ? [] : keyTexts(spec, args) });
    if (isExec) forEachQueued(args, add);
  };
  const args = new Args();
  for (let left = reader.count; left > 0; left--) {
    const code = reader.next(args);
    add(opcodeOf(code), args, databaseOf(code));
  }
  return found;
}

function describeOther(reader: PayloadReader): LoggedCommand {
  const [name = 'unknown'] =
    Object.entries(PayloadKind).find(([, kind]) => kind === reader.kind) ?? [];
  const settings = reader.kind === PayloadKind.settings ? decodeSettings(reader.rest()) : [];
  // An access token's setting is named `token:<hash>`, and that hash must not be shown. So drop the
  // part after the colon, except in `user:<name>`.
  const keys = settings.map(([setting]) => setting.replace(/^(?!user:)([^:]*):.*/s, '$1'));
  return { command: name.toLowerCase(), database: null, keys };
}
