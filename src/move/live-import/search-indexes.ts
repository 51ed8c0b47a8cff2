/**
 * Keeps the cluster's search index definitions in sync with the sources' during a live import. They
 * are polled, because changes to indexes don't trigger keyspace events.
 */

import { parseInfo } from '../../admin/client/info.js';
import type { OnceWriter } from '../../admin/client/once-writer.js';
import type { LossLedger } from '../losses/loss-ledger.js';
import { shownKey } from '../rdb/shown-key.js';
import { type SourceReader, withRights } from '../source/source-reader.js';
import { definitionIn, listOf, textOf } from './index-definition.js';

type Source = Pick<SourceReader, 'ask' | 'must'>;
type Writer = Pick<OnceWriter, 'ask'>;
type Definitions = Map<string, readonly string[]>;

const advice = 'If no client needs these indexes, delete them at the source with FT.DROPINDEX.';
const bytes = (text: string) => Buffer.from(text, 'latin1');
const thingOf = (name: string) => ({ kind: 'other', name: `index ${name}` }) as const;

/**
 * Returns true if `name` is an RDB module type or a command that defines search indexes.
 * `IndexCopier` covers these, so they don't count as lost module data.
 */
export function isAboutIndexes(name: string): boolean {
  return /^(ft_index0|scdtype00|_?ft\._?(create|alter|drop|dropindex)(ifn?x)?)$/.test(name);
}

export class IndexCopier {
  /**
   * The definitions that came from a source, by name. The cluster's other indexes are left alone.
   */
  readonly copied = new Map<string, string>();
  private writer: Writer | null = null;

  constructor(
    /** Opens a separate connection, because the one for keys may have any database selected. */
    private readonly connect: () => Promise<Writer>,
    private readonly ledger: LossLedger,
    /** With shards, each one has a copier for the indexes whose names are in its slots. */
    private readonly isOwn: (name: Buffer) => boolean = () => true,
  ) {}

  /** Returns the names of the indexes that it has created. Calls must not overlap. */
  async copy(sources: readonly Source[]): Promise<string[]> {
    const thing = { kind: 'other', name: 'search indexes' } as const;
    const wanted = await definitionsOf(sources);
    const created = wanted instanceof Error ? wanted : await this.take(wanted);
    if (!(created instanceof Error)) {
      this.ledger.resolve(thing);
      return created;
    }
    const why = withRights(created.message);
    const line = `the source has search indexes that cannot be copied: ${why}`;
    this.ledger.lose(thing, line, `Allow @search on both sides. ${advice}`);
    return [];
  }

  private async ask(...words: readonly string[]) {
    this.writer ??= await this.connect();
    return this.writer.ask(words.map(bytes)).catch((error: Error) => error);
  }

  private async take(wanted: Definitions): Promise<string[] | Error> {
    const { copied, ledger } = this;
    for (const name of wanted.keys()) if (!this.isOwn(bytes(name))) wanted.delete(name);
    if (wanted.size + copied.size === 0) return [];
    // List the cluster's indexes, because a flush may have deleted some that were copied.
    const list = await this.ask('FT._LIST');
    if (list instanceof Error) return list;
    const present = new Set(listOf(list).map(textOf));
    const created: string[] = [];
    for (const name of new Set([...copied.keys(), ...wanted.keys()])) {
      const words = wanted.get(name);
      if (present.has(name) && copied.get(name) !== JSON.stringify(words)) {
        const dropped = await this.ask('FT.DROPINDEX', name);
        if (dropped instanceof Error) return dropped;
        present.delete(name);
      }
      if (words === undefined) copied.delete(name);
      else copied.set(name, JSON.stringify(words));
      const reply =
        words && !present.has(name) ? await this.ask('FT.CREATE', name, ...words) : null;
      const shown = shownKey(bytes(name));
      if (reply instanceof Error) {
        ledger.lose(thingOf(name), `the index '${shown}' was refused: ${reply.message}`, advice);
      } else {
        ledger.resolve(thingOf(name));
        if (reply !== null) created.push(shown);
      }
    }
    return created;
  }
}

async function definitionsOf(sources: readonly Source[]): Promise<Definitions | Error> {
  const all: Definitions = new Map();
  for (const source of sources) {
    const modules = String(await source.must(0, ['INFO', 'modules']));
    const count = parseInfo(modules).get('search_number_of_indexes');
    if (count === undefined ? !modules.includes('name=search') : count === '0') continue;
    const [list] = await source.ask(0, [['FT._LIST']]);
    if (list instanceof Error) return list;
    for (const name of listOf(list).map(textOf)) {
      const [info = null] = await source.ask(0, [['FT.INFO', bytes(name)]]);
      if (info instanceof Error) return info;
      const words = definitionIn(info);
      if (JSON.stringify(all.get(name) ?? words) !== JSON.stringify(words)) {
        return new Error(`'${shownKey(bytes(name))}' differs between the masters`);
      }
      all.set(name, words);
    }
  }
  return all;
}
