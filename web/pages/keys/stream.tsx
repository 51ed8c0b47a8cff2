/** The entries and the consumer groups of the open key, if it is a stream. */
import { useState } from 'preact/hooks';
import { wordTitle } from '../../data/command.js';
import { moment } from '../../data/format.js';
import { useRights } from '../../data/session.js';
import { Dialog } from '../../parts/dialog.js';
import { Empty } from '../../parts/empty.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { PatternField } from '../../parts/pattern-field.js';
import { Segments } from '../../parts/segments.js';
import { useMemberList } from './member-list.js';
import type { Member } from './member-pages.js';
import { More, Summary } from './members.js';
import { StreamGroups } from './stream-groups.js';
import type { KeyAt } from './value.js';

/** Maximum number of characters of a value in the table, and in the dialog. */
const shownChars = 80;
const wholeChars = 100_000;

const views = [
  ['entries', 'Entries'],
  ['groups', 'Groups'],
] as const;

/** Returns the names and values of an entry as pairs. */
function pairsOf({ fields = [] }: Member, charsMax: number): (readonly [string, string])[] {
  return fields.flatMap((name, at) =>
    at % 2 === 0
      ? [[wordTitle(name, charsMax), wordTitle(fields[at + 1]!, charsMax)] as const]
      : [],
  );
}

/** IDs usually begin with the time at which the entry was added. */
function timeOf({ name }: Member): string | undefined {
  const ms = Number(String(name).split('-')[0]);
  return ms > 1e12 && ms < 1e14 ? moment(ms) : undefined;
}

function Entry({ entry, onClose }: { entry: Member; onClose: () => void }) {
  return (
    <Dialog title={`Entry ${entry.name}`} onClose={onClose} onDo={onClose}>
      <p class="hint">{timeOf(entry)}</p>
      <dl class="entry-fields">
        {pairsOf(entry, wholeChars).map(([name, value], at) => (
          <div key={at}>
            <dt>
              <bdi>{name}</bdi>
            </dt>
            <dd>
              <bdi>{value}</bdi>
            </dd>
          </div>
        ))}
      </dl>
      <footer>
        <button class="btn first" type="submit">
          Close
        </button>
      </footer>
    </Dialog>
  );
}

export interface StreamProps {
  readonly at: KeyAt;
  /** While true, the entries are not updated. */
  readonly isHeld: boolean;
}

export function Stream({ at, isHeld }: StreamProps) {
  const { may } = useRights();
  const list = useMemberList({ ...at, type: 'stream', hasTtls: false });
  list.isHeld = isHeld;
  const found = list.value;
  const [typed, setTyped] = useState('');
  const [shown, show] = useState<(typeof views)[number][0]>('entries');
  const [opened, open] = useState<Member | null>(null);
  const { members, match, trouble, hasMore } = found;
  return (
    <>
      <div class="value-tools">
        {may('xinfo|groups') && (
          <Segments label="Show" options={views} value={shown} onChoose={show} />
        )}
        {shown === 'entries' && (
          <PatternField
            label="Filter entries by ID or text"
            placeholder="Filter by ID or text"
            value={typed}
            onChange={(text) => {
              setTyped(text);
              list.find(text);
            }}
          />
        )}
        {shown === 'entries' && <Summary type="stream" found={found} />}
      </div>
      {shown === 'groups' && <StreamGroups at={at} isHeld={isHeld} />}
      {shown === 'entries' && (
        <div class="pane-body">
          {members.length > 0 && (
            <FoldingTable look="items-table" columns={[['ID', 'col-id'], ['Fields']]}>
              {members.map((entry) => (
                <tr role="row" key={entry.id}>
                  <td role="cell" class="whole" title={timeOf(entry)}>
                    <button class="open" type="button" onClick={() => open(entry)}>
                      {String(entry.name)}
                    </button>
                  </td>
                  <td role="cell">
                    <bdi>
                      {pairsOf(entry, shownChars)
                        .map(([name, value]) => `${name}: ${value}`)
                        .join(', ')}
                    </bdi>
                  </td>
                </tr>
              ))}
            </FoldingTable>
          )}
          {members.length === 0 && match === null && trouble !== null && (
            <Empty icon="info" title="Couldn't load the entries" more={trouble} />
          )}
          {members.length === 0 && match !== null && (
            <Empty icon="search" title={hasMore ? 'No entries found so far' : 'No entries found'} />
          )}
          <More list={list} found={found} />
        </div>
      )}
      {opened !== null && <Entry entry={opened} onClose={() => open(null)} />}
    </>
  );
}
