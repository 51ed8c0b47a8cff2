/** The members of the open key, if it is a hash, set, sorted set or list. */
import { useMemo, useState } from 'preact/hooks';
import type { CommandWord } from '../../../src/features/http/shapes/command.js';
import { wordTitle } from '../../data/command.js';
import { count, plural } from '../../data/format.js';
import { reportOutcome, showNote } from '../../data/notes.js';
import { useRights } from '../../data/session.js';
import { Empty } from '../../parts/empty.js';
import { type Column, FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { PatternField } from '../../parts/pattern-field.js';
import { Ttl } from '../../parts/ttl.js';
import { useEditObstacle } from './edit-obstacle.js';
import { reportOwnChange } from './key-changes.js';
import { changeMember, type MemberChange, refusalText } from './member-changes.js';
import { AddMember, DeleteLast, EditMember } from './member-dialogs.js';
import {
  type CollectionType,
  commandsToChange,
  type ListedType,
  memberKinds,
} from './member-kinds.js';
import {
  type FoundMembers,
  type MemberList,
  shownMembersMax,
  useMemberList,
} from './member-list.js';
import type { Member } from './member-pages.js';
import type { KeyAt } from './value.js';

/** Maximum number of characters of a value in the table. */
const shownChars = 200;

function columnsOf(type: CollectionType, hasTtls: boolean, mayDelete: boolean): readonly Column[] {
  const ttl: readonly Column[] = hasTtls ? [['TTL', 'col-ttl', 'num']] : [];
  const shown: Readonly<Record<CollectionType, readonly Column[]>> = {
    hash: [['Field', 'col-field'], ['Value'], ...ttl],
    set: [['Member']],
    zset: [['Score', 'col-score', 'num'], ['Member']],
    list: [['Index', 'col-size', 'num'], ['Element']],
  };
  const deletion: readonly Column[] = mayDelete ? [['Delete', 'col-act', 'sr']] : [];
  return [...shown[type], ...deletion];
}

interface RowProps {
  readonly type: CollectionType;
  readonly member: Member;
  readonly hasTtls: boolean;
  /** True while the row's index may be out of date. */
  readonly isStale: boolean;
  readonly onOpen: () => void;
  /** Null if nothing can be deleted now. */
  readonly onDelete: (() => void) | null;
}

function Row({ type, member, hasTtls, isStale, onOpen, onDelete }: RowProps) {
  const { name, value, until } = member;
  const opener = (word: CommandWord) => (
    <td role="cell">
      <button class="open" type="button" onClick={onOpen}>
        <bdi>{wordTitle(word, shownChars)}</bdi>
      </button>
    </td>
  );
  const text = (word: CommandWord, look?: string) => (
    <td role="cell" class={look}>
      <bdi>{wordTitle(word, shownChars)}</bdi>
    </td>
  );
  return (
    <tr role="row">
      {type === 'list' && text(name, 'num')}
      {type === 'zset' && text(value, 'num')}
      {opener(type === 'list' ? value : name)}
      {type === 'hash' && text(value)}
      {type === 'hash' && hasTtls && (
        <td role="cell" class="num">
          <Ttl until={until} />
        </td>
      )}
      {onDelete !== null && (
        <td role="cell" class="c-act">
          <button
            class="icon-btn"
            type="button"
            aria-label={`Delete ${type === 'list' ? `element ${name}` : wordTitle(name)}`}
            title="Delete"
            aria-disabled={isStale}
            onClick={onDelete}
          >
            <Icon name="delete" />
          </button>
        </td>
      )}
    </tr>
  );
}

async function deleteMember(at: KeyAt, type: CollectionType, member: Member): Promise<void> {
  const { name, value, until } = member;
  const steps: MemberChange['steps'] =
    type === 'list'
      ? { what: 'remove', index: Number(name), expected: value, element: '' }
      : [{ name, before: { value, until }, after: null }];
  const about = type === 'list' ? `element ${name}` : name;
  const outcome = await changeMember({ ...at, type, steps }, 'Deleted', about);
  if (outcome.kind === 'done') return;
  const title = wordTitle(about);
  if (outcome.kind === 'not-done' || outcome.kind === 'not-known') {
    return reportOutcome(outcome, { about: title, check: () => reportOwnChange([at]) });
  }
  showNote('not-done', `Couldn't delete: ${title}`, refusalText(outcome));
}

export function Summary({ type, found }: { type: ListedType; found: FoundMembers }) {
  const { members, count: all, match, trouble, hasMore } = found;
  const { one, many } = memberKinds[type];
  if (match === null) return null;
  const total = all === null ? '' : plural(all, one, many);
  const some = count(members.length);
  const shown = match === '' ? `showing the first ${some}` : `${some} found`;
  const isPart = match !== '' || hasMore;
  return (
    <p class="hint" role="status">
      {[total, isPart ? shown : ''].filter(Boolean).join(', ')}
      {trouble !== null && <span class="text-wait"> Couldn't refresh: {trouble}</span>}
    </p>
  );
}

export function More({ list, found }: { list: MemberList; found: FoundMembers }) {
  const { members, hasMore, isBusy, match } = found;
  if (!hasMore) return null;
  if (members.length >= shownMembersMax) {
    return <p class="hint older">Row limit reached. Use the filter to find other members.</p>;
  }
  return (
    <p class="older">
      <button class="btn" type="button" disabled={isBusy} onClick={() => list.more()}>
        {match === '' ? 'Show more' : 'Scan more'}
      </button>
    </p>
  );
}

export interface MembersProps {
  readonly at: KeyAt;
  readonly type: CollectionType;
  /** While true, the members are not updated. */
  readonly isHeld: boolean;
}

export function Members({ at, type, isHeld }: MembersProps) {
  const { may } = useRights();
  const { one, search } = memberKinds[type];
  const hasTtls = type === 'hash' && may('hpttl');
  const list = useMemberList({ ...at, type, hasTtls });
  list.isHeld = isHeld;
  const found = list.value;
  const obstacle = useEditObstacle(commandsToChange(type));
  const [typed, setTyped] = useState('');
  const [opened, open] = useState<Member | 'new' | null>(null);
  const [last, askLast] = useState<Member | null>(null);
  const close = () => open(null);
  const canChange = obstacle === null;
  const columns = useMemo(() => columnsOf(type, hasTtls, canChange), [type, hasTtls, canChange]);
  // A deletion shifts a list's indexes, so the next one has to wait until the rows are reloaded.
  const [staleRows, setStaleRows] = useState<readonly Member[] | 'all' | null>(null);
  const isStale = type === 'list' && (staleRows === 'all' || staleRows === found.members);
  const tryDelete = async (member: Member) => {
    if (isStale) return;
    if (found.count === 1) return askLast(member);
    setStaleRows('all');
    await deleteMember(at, type, member);
    setStaleRows(list.value.members);
  };
  const { members, match, trouble } = found;
  return (
    <>
      <div class="value-tools">
        {may(search) && (
          <PatternField
            label={type === 'list' ? 'Filter elements by text' : `Filter ${one}s`}
            placeholder={type === 'list' ? 'Filter by text' : 'Filter by name or pattern'}
            value={typed}
            onChange={(text) => {
              setTyped(text);
              list.find(text);
            }}
          />
        )}
        <div class="end">
          <button class="btn first" type="button" disabled={!canChange} onClick={() => open('new')}>
            <Icon name="add" />
            Add {one}
          </button>
        </div>
        {obstacle !== null && <p class="hint">{obstacle}</p>}
        <Summary type={type} found={found} />
      </div>
      <div class="pane-body">
        {members.length > 0 && (
          <FoldingTable look="items-table" columns={columns}>
            {members.map((member) => (
              <Row
                key={member.id}
                type={type}
                member={member}
                hasTtls={hasTtls}
                isStale={isStale}
                onOpen={() => open(member)}
                onDelete={canChange ? () => void tryDelete(member) : null}
              />
            ))}
          </FoldingTable>
        )}
        {members.length === 0 && match === null && trouble !== null && (
          <Empty icon="info" title={`Couldn't load the ${one}s`} more={trouble} />
        )}
        {members.length === 0 && match !== null && (
          <Empty
            icon="search"
            title={found.hasMore ? `No ${one}s found so far` : `No ${one}s found`}
          />
        )}
        <More list={list} found={found} />
      </div>
      {opened === 'new' && <AddMember at={at} type={type} onClose={close} />}
      {opened !== null && opened !== 'new' && (
        <EditMember at={at} type={type} member={opened} obstacle={obstacle} onClose={close} />
      )}
      {last !== null && (
        <DeleteLast
          at={at}
          type={type}
          onClose={() => askLast(null)}
          onDelete={() => void deleteMember(at, type, last)}
        />
      )}
    </>
  );
}
