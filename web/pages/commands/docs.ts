/** The documentation of all commands, from COMMAND DOCS. It is loaded once. */
import type { CommandAnswer, CommandReply } from '../../../src/features/http/shapes/command.js';
import { readJson } from '../../data/api.js';
import { Store } from '../../data/store.js';

export interface Argument {
  readonly name: string;
  readonly type: string;
  /** The keyword before the value, or without a value. Null if there is none. */
  readonly token: string | null;
  readonly isOptional: boolean;
  readonly isRepeated: boolean;
  /** The options of a choice, or the members of a group. */
  readonly parts: readonly Argument[];
}

export interface Doc {
  /** The name in upper case. Names of subcommands include that of the command. */
  readonly name: string;
  readonly summary: string;
  readonly group: string;
  readonly since: string;
  readonly complexity: string;
  readonly parts: readonly Argument[];
}

export interface Docs {
  readonly byName: ReadonlyMap<string, Doc>;
  readonly reads: ReadonlySet<string>;
  readonly writes: ReadonlySet<string>;
}

/** Null until the documentation has been loaded. */
export const docs = new Store<Docs | null>(null);

type List = readonly CommandReply[];
const listOf = (reply: CommandReply | undefined): List => (Array.isArray(reply) ? reply : []);

/** Reads a map, which Redis sends as a list of alternating names and values. */
function pairsOf(reply: CommandReply | undefined): ReadonlyMap<string, CommandReply> {
  const list = listOf(reply);
  return new Map(
    list.flatMap((name, at) => (at % 2 === 0 ? [[String(name), list[at + 1] ?? null]] : [])),
  );
}

function argumentOf(reply: CommandReply): Argument {
  const fields = pairsOf(reply);
  const flags = listOf(fields.get('flags'));
  const token = fields.get('token');
  return {
    name: String(fields.get('name')),
    type: String(fields.get('type')),
    token: typeof token === 'string' ? token : null,
    isOptional: flags.includes('optional'),
    isRepeated: flags.includes('multiple'),
    parts: listOf(fields.get('arguments')).map(argumentOf),
  };
}

function* docsIn(reply: CommandReply | undefined): Generator<Doc> {
  for (const [name, described] of pairsOf(reply)) {
    const fields = pairsOf(described);
    const text = (field: string) => String(fields.get(field) ?? '');
    yield {
      name: name.toUpperCase().replace('|', ' '),
      summary: text('summary'),
      group: text('group'),
      since: text('since'),
      complexity: text('complexity'),
      parts: listOf(fields.get('arguments')).map(argumentOf),
    };
    yield* docsIn(fields.get('subcommands'));
  }
}

async function ask(...words: string[]): Promise<CommandReply | undefined> {
  const asked = { method: 'POST', body: JSON.stringify(words) };
  return (await readJson<CommandAnswer>('v1/command', asked)).reply;
}

async function named(category: string): Promise<ReadonlySet<string>> {
  const names = listOf(await ask('COMMAND', 'LIST', 'FILTERBY', 'ACLCAT', category));
  return new Set(names.map((name) => String(name).toUpperCase().replace('|', ' ')));
}

export async function loadDocs(): Promise<void> {
  if (docs.value !== null) return;
  const [all, reads, writes] = await Promise.all([
    ask('COMMAND', 'DOCS'),
    named('read'),
    named('write'),
  ]);
  docs.set({ byName: new Map([...docsIn(all)].map((doc) => [doc.name, doc])), reads, writes });
}

/** Returns the command or subcommand at the start of the words. Null if it is unknown. */
export function docOf(known: Docs | null, words: readonly string[]): Doc | null {
  const [first = '', second = ''] = words.map((word) => word.toUpperCase());
  return known?.byName.get(`${first} ${second}`) ?? known?.byName.get(first) ?? null;
}
