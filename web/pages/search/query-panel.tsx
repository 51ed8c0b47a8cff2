/** Runs a query in an index, and shows the first keys with their indexed fields. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { CommandWord } from '../../../src/features/http/shapes/command.js';
import type { IndexRow } from '../../../src/features/search/shapes/indexes.js';
import { bytesOfKey, keyOfBytes, keyTitle } from '../../data/bytes.js';
import { bytesOfWord, readReply, wordOf, wordTitle } from '../../data/command.js';
import { plural } from '../../data/format.js';
import { Field } from '../../parts/field.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { KeyCell } from '../queues/cells.js';

const shownMax = 20;
const columns = [['Key'], ['Fields']] as const;

interface Found {
  readonly total: number;
  readonly hits: readonly { readonly key: string; readonly fields: string }[];
}

async function find(index: IndexRow, query: string, signal: AbortSignal): Promise<Found> {
  const word = (name: string) => wordOf(bytesOfKey(name));
  const names = index.fields.filter(({ type }) => type !== 'VECTOR').map(({ name }) => word(name));
  const options = ['RETURN', `${names.length}`, ...names, 'LIMIT', '0', `${shownMax}`];
  const command = ['FT.SEARCH', word(index.name), query.trim() || '*', ...options, 'DIALECT', '2'];
  const reply = await readReply(0, command, signal);
  if (!Array.isArray(reply)) throw new Error('The result is too large to show in the console.');
  const hits = [];
  for (let at = 1; at < reply.length; ) {
    const key = keyOfBytes(bytesOfWord(reply[at++]));
    const content: CommandWord[] = names.length === 0 ? [] : reply[at++];
    const fields = content.flatMap((name, nth) =>
      nth % 2 === 0 ? `${wordTitle(name)}: ${wordTitle(content[nth + 1]!)}` : [],
    );
    hits.push({ key, fields: fields.join(' · ') });
  }
  return { total: Number(reply[0].integer), hits };
}

function summaryOf({ total, hits }: Found): string {
  const more = total > hits.length ? `, showing the first ${hits.length}` : '';
  return plural(total, 'result') + more;
}

export function QueryPanel({ indexes }: { indexes: readonly IndexRow[] }) {
  const [chosen, choose] = useState('');
  const [query, setQuery] = useState('');
  const [outcome, setOutcome] = useState<Found | Error | 'running' | null>(null);
  const running = useRef<AbortController | null>(null);
  const index = indexes.find(({ name }) => name === chosen) ?? indexes[0]!;
  useEffect(() => {
    setOutcome(null);
    return () => running.current?.abort();
  }, [index.name]);

  async function run(event: Event): Promise<void> {
    event.preventDefault();
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    setOutcome('running');
    const result = await find(index, query, signal).catch((error: Error) => error);
    if (!signal.aborted) setOutcome(result);
  }

  const found = outcome instanceof Error || outcome === 'running' ? null : outcome;
  const fields = index.fields.map(({ name, type }) => `@${keyTitle(name)} (${type.toLowerCase()})`);
  return (
    <section class="panel" aria-labelledby="find">
      <header>
        <h2 id="find">Run a query</h2>
        <p role="status">{outcome === 'running' ? 'Searching…' : found && summaryOf(found)}</p>
      </header>
      <form class="in" onSubmit={run}>
        <Field label="Index" hint={`Fields: ${fields.join(', ')}`}>
          {(attributes) => (
            <select
              {...attributes}
              class="input"
              value={index.name}
              onChange={(event) => choose(event.currentTarget.value)}
            >
              {indexes.map(({ name }) => (
                <option key={name} value={name}>
                  {keyTitle(name)}
                </option>
              ))}
            </select>
          )}
        </Field>
        <Field
          label="Query"
          hint="For example: shoes @tag:{a | b} @price:[1 10]. Leave empty to match all keys."
          wrong={outcome instanceof Error ? outcome.message : null}
        >
          {(attributes) => (
            <input
              {...attributes}
              class="input"
              autocomplete="off"
              spellcheck={false}
              value={query}
              onInput={(event) => setQuery(event.currentTarget.value)}
            />
          )}
        </Field>
        <div>
          <button type="submit" class="btn first">
            Search
          </button>
        </div>
      </form>
      {found !== null && found.hits.length > 0 && (
        <FoldingTable look="queue-table" columns={columns} keys={found.hits.map(({ key }) => key)}>
          {found.hits.map((hit) => (
            <tr role="row" key={hit.key}>
              <KeyCell queue={{ db: 0, key: hit.key }} />
              <td role="cell" class="c-group whole">
                <bdi>{hit.fields}</bdi>
              </td>
            </tr>
          ))}
        </FoldingTable>
      )}
    </section>
  );
}
