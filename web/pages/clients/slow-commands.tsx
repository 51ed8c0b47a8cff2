/** Commands that were slow, with the reason if it is certain. */
import { useState } from 'preact/hooks';
import type {
  SlowCommandPage,
  SlowCommandRow,
} from '../../../src/features/inspection/shapes/clients.js';
import { keyText } from '../../data/bytes.js';
import { clock, count, size, took } from '../../data/format.js';
import { Segments } from '../../parts/segments.js';

export type Order = 'newest' | 'slowest';

const orders = [
  ['newest', 'Newest'],
  ['slowest', 'Slowest'],
] as const;
/** Number of commands that are shown at first, and maximum length of each in characters. */
const rowsAtFirst = 5;
const lengthMax = 120;

function reasonOf({ why, command }: SlowCommandRow): string | null {
  switch (why?.kind) {
    case undefined:
      return null;
    case 'every-key':
      return 'Scans every key. Use SCAN to iterate in small steps.';
    case 'many-arguments':
      return `Has ${count(why.count)} arguments. Split it up to avoid blocking other clients.`;
    case 'long-argument':
      return `One argument is ${size(why.bytes)}.`;
    case 'long-value': {
      const advice = command === 'get' ? ' Use GETRANGE to read it in parts.' : '';
      return `The value is ${size(why.bytes)}.${advice}`;
    }
  }
}

/** Returns as many words as fit, and the number of omitted ones. */
function lineOf({ words, moreWords, command }: SlowCommandRow): string {
  if (words === null) return `${command.toUpperCase().replace('|', ' ')} …`;
  let [line, shown] = ['', 0];
  for (const word of words) {
    const text = shown === 0 ? keyText(word).toUpperCase() : keyText(word);
    if (shown > 0 && line.length + text.length > lengthMax) break;
    const isPlain = text !== '' && !/\s/.test(text);
    line += `${shown === 0 ? '' : ' '}${isPlain ? text : `"${text}"`}`;
    shown++;
  }
  const more = words.length - shown + moreWords;
  return more === 0 ? line : `${line} … and ${count(more)} more`;
}

function whoSent({ client, address, node }: SlowCommandRow): string {
  // Only the node that forwarded the command knows the client.
  if (address === '') return `forwarded to ${node}`;
  return `${client === '' ? 'unnamed' : client}, ${address.replace(/:\d+$/, '')}`;
}

function SlowCommand(row: SlowCommandRow) {
  const reason = row.words === null ? "You don't have permission to read its keys." : reasonOf(row);
  return (
    <li>
      <b class="took">{row.ms < 0.1 ? `${count(row.ms * 1000)} µs` : took(row.ms)}</b>
      <div>
        <code>
          <bdi>{lineOf(row)}</bdi>
        </code>
        {reason !== null && <p>{reason}</p>}
      </div>
      <small>
        {clock(row.at)}, <bdi>{whoSent(row)}</bdi>
      </small>
    </li>
  );
}

export interface SlowCommandsProps {
  readonly page: SlowCommandPage;
  readonly order: Order;
  readonly onOrder: (order: Order) => void;
}

export function SlowCommands({ page, order, onOrder }: SlowCommandsProps) {
  const [isLong, setLong] = useState(false);
  const { commands } = page;
  const shown = isLong ? commands : commands.slice(0, rowsAtFirst);
  const hidden = commands.length - shown.length;
  return (
    <section class="panel" aria-labelledby="slow">
      <header>
        <h2 id="slow">Slow commands</h2>
        <p>excluding network time</p>
        <div class="end">
          <Segments label="Sort by" options={orders} value={order} onChoose={onOrder} />
        </div>
      </header>
      <ul class="slow">
        {shown.map((row, nth) => (
          <SlowCommand key={nth} {...row} />
        ))}
      </ul>
      {hidden > 0 && (
        <footer>
          <button class="btn plain" type="button" onClick={() => setLong(true)}>
            Show {count(hidden)} more
          </button>
        </footer>
      )}
    </section>
  );
}
