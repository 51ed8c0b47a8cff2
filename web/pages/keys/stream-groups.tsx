/** The consumer groups of a stream, and the consumers and pending entries of one of them. */
import { useState } from 'preact/hooks';
import type { CommandReply, CommandWord } from '../../../src/features/http/shapes/command.js';
import { bytesOfKey } from '../../data/bytes.js';
import { idOfWord, wordOf, wordTitle } from '../../data/command.js';
import { about, count } from '../../data/format.js';
import { Empty } from '../../parts/empty.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { distinctTitles } from '../../parts/name-parts.js';
import { factsIn, numberIn, useReply } from './polled-reply.js';
import type { KeyAt } from './value.js';

/** Number of pending entries that are shown at first, and that are added with each click. */
const pendingCount = 100;

/** Returns a function that shortens these names of groups or consumers where they are equal. */
function titlesOf(names: readonly CommandWord[]): (name: CommandWord) => string {
  const whole = (name: CommandWord) => wordTitle(name, Number.POSITIVE_INFINITY);
  const titleOf = distinctTitles(names.map(whole));
  return (name) => titleOf(whole(name));
}

interface GroupProps {
  readonly at: KeyAt;
  readonly group: CommandWord;
  readonly isHeld: boolean;
}

function Consumers({ at, group, isHeld }: GroupProps) {
  const words = ['XINFO', 'CONSUMERS', wordOf(bytesOfKey(at.key)), group];
  const reply = useReply(at.db, words, isHeld);
  if (typeof reply === 'string') return <p class="hint in">{reply}</p>;
  if (reply === null) return null;
  if (reply.length === 0) return <p class="hint in">No consumers.</p>;
  const columns = [
    ['Consumer'],
    ['Pending', 'col-size', 'num'],
    ['Last seen', 'col-ttl', 'num'],
  ] as const;
  const consumers = reply.map(factsIn);
  const titleOf = titlesOf(consumers.map((facts) => facts.get('name') as CommandWord));
  return (
    <FoldingTable look="items-table" columns={columns}>
      {consumers.map((facts) => (
        <tr role="row" key={idOfWord(facts.get('name') as CommandWord)}>
          <td role="cell" class="whole">
            <bdi>{titleOf(facts.get('name') as CommandWord)}</bdi>
          </td>
          <td role="cell" class="num">
            {count(numberIn(facts.get('pending')))}
          </td>
          <td role="cell" class="num">
            {about(numberIn(facts.get('idle')))} ago
          </td>
        </tr>
      ))}
    </FoldingTable>
  );
}

function PendingEntries({ at, group, isHeld }: GroupProps) {
  const [most, setMost] = useState(pendingCount);
  const key = wordOf(bytesOfKey(at.key));
  const reply = useReply(at.db, ['XPENDING', key, group, '-', '+', String(most)], isHeld);
  if (typeof reply === 'string') return <p class="hint in">{reply}</p>;
  if (reply === null) return null;
  if (reply.length === 0) return <p class="hint in">No pending entries.</p>;
  const columns = [
    ['Pending entry', 'col-id'],
    ['Consumer'],
    ['Delivered', 'col-ttl', 'num'],
    ['Deliveries', 'col-size', 'num'],
  ] as const;
  const rows = reply as readonly (readonly [string, CommandWord, CommandReply, CommandReply])[];
  const titleOf = titlesOf(rows.map(([, consumer]) => consumer));
  return (
    <>
      <FoldingTable look="items-table" columns={columns}>
        {rows.map(([id, consumer, idle, times]) => (
          <tr role="row" key={id}>
            <td role="cell" class="whole">
              {id}
            </td>
            <td role="cell" class="whole">
              <bdi>{titleOf(consumer)}</bdi>
            </td>
            <td role="cell" class="num">
              {about(numberIn(idle))} ago
            </td>
            <td role="cell" class="num">
              {count(numberIn(times))}
            </td>
          </tr>
        ))}
      </FoldingTable>
      {reply.length === most && (
        <p class="older">
          <button class="btn" type="button" onClick={() => setMost(most + 10 * pendingCount)}>
            Show more
          </button>
        </p>
      )}
    </>
  );
}

export function StreamGroups({ at, isHeld }: Omit<GroupProps, 'group'>) {
  const reply = useReply(at.db, ['XINFO', 'GROUPS', wordOf(bytesOfKey(at.key))], isHeld);
  const [opened, open] = useState<CommandWord | null>(null);
  if (reply === null) return null;
  if (typeof reply === 'string') {
    return <Empty icon="info" title="Couldn't load the groups" more={reply} />;
  }
  if (reply.length === 0) return <Empty icon="search" title="No consumer groups" />;
  const groups = reply.map(factsIn);
  const names = groups.map((facts) => facts.get('name') as CommandWord);
  const titleOf = titlesOf(names);
  const shown = names.find((name) => opened !== null && idOfWord(name) === idOfWord(opened));
  const columns = [
    ['Group'],
    ['Consumers', 'col-ttl', 'num'],
    ['Pending', 'col-ttl', 'num'],
    ['Lag', 'col-ttl', 'num'],
  ] as const;
  return (
    <div class="pane-body">
      <FoldingTable look="items-table" columns={columns}>
        {groups.map((facts, at) => {
          const lag = numberIn(facts.get('lag'));
          return (
            <tr role="row" key={idOfWord(names[at]!)}>
              <td role="cell" class="whole">
                <button class="open" type="button" onClick={() => open(names[at]!)}>
                  <bdi>{titleOf(names[at]!)}</bdi>
                </button>
              </td>
              <td role="cell" class="num">
                {count(numberIn(facts.get('consumers')))}
              </td>
              <td role="cell" class="num">
                {count(numberIn(facts.get('pending')))}
              </td>
              <td role="cell" class="num">
                {Number.isNaN(lag) ? 'unknown' : count(lag)}
              </td>
            </tr>
          );
        })}
      </FoldingTable>
      {shown !== undefined && (
        <section key={idOfWord(shown)} aria-label={`Group ${wordTitle(shown)}`}>
          <h2 class="in">
            <bdi>{titleOf(shown)}</bdi>
          </h2>
          <Consumers at={at} group={shown} isHeld={isHeld} />
          <PendingEntries at={at} group={shown} isHeld={isHeld} />
        </section>
      )}
    </div>
  );
}
