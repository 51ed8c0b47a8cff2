/** A Bloom filter cannot list its items. This shows how full it is, and tests for an item. */
import { useState } from 'preact/hooks';
import { bytesOfKey } from '../../data/bytes.js';
import { wordOf } from '../../data/command.js';
import { count } from '../../data/format.js';
import { Empty } from '../../parts/empty.js';
import { factsIn, numberIn, useReply } from './polled-reply.js';
import type { KeyAt } from './value.js';

interface FilterProps {
  readonly at: KeyAt;
  readonly isHeld: boolean;
}

function Answer({ at, item, isHeld }: FilterProps & { readonly item: string }) {
  const reply = useReply(at.db, ['BF.MEXISTS', wordOf(bytesOfKey(at.key)), item], isHeld);
  if (reply === null || typeof reply === 'string') return <>{reply}</>;
  return <>{numberIn(reply[0]) === 1 ? 'Probably present' : 'Not present'}</>;
}

export function BloomFilter({ at, isHeld }: FilterProps) {
  const [item, setItem] = useState('');
  const reply = useReply(at.db, ['BF.INFO', wordOf(bytesOfKey(at.key))], isHeld);
  if (reply === null) return null;
  if (typeof reply === 'string') {
    return <Empty icon="info" title="Couldn't load the filter" more={reply} />;
  }
  const facts = factsIn(reply);
  const number = (name: string) => count(numberIn(facts.get(name)));
  const expansion = facts.get('Expansion rate') === null ? null : number('Expansion rate');
  const figures = [
    ['Items', number('Number of items inserted')],
    ['Capacity', number('Capacity')],
    ['Layers', number('Number of filters')],
    [
      'When full',
      expansion === null ? 'Rejects new items' : `Adds a layer ${expansion}× the size of the last`,
    ],
  ];
  return (
    <div class="value-tools">
      <dl class="figures">
        {figures.map(([name, text]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
      <input
        class="input"
        aria-label="Test an item"
        placeholder="Test an item"
        value={item}
        onInput={({ currentTarget }) => setItem(currentTarget.value)}
      />
      <p class="hint" role="status">
        {item !== '' && <Answer key={item} at={at} item={item} isHeld={isHeld} />}
      </p>
    </div>
  );
}
