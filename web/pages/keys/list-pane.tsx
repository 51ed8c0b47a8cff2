/** The search, the list of keys, and the actions for selected keys. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { KeyId } from '../../data/bytes.js';
import { cluster, noLeaderHint } from '../../data/cluster.js';
import { clock, count, plural } from '../../data/format.js';
import { typeName } from '../../data/key-kinds.js';
import { goTo, linkTo } from '../../data/route.js';
import { useRights, useValueTypes } from '../../data/session.js';
import { scopeText, shardNames } from '../../data/shards.js';
import { useStore } from '../../data/store.js';
import { Empty } from '../../parts/empty.js';
import { HistoryLink } from '../../parts/history-link.js';
import { Icon } from '../../parts/icon.js';
import { MissingShards } from '../../parts/missing-shards.js';
import { DeleteKeys, SetTtl } from './dialogs.js';
import { drafts } from './drafts.js';
import { isSameQuestion, type KeyList, type Row, rowsMax } from './key-list.js';
import { type OldRows, OldRowsNote, useOldRows } from './old-rows.js';
import { keyOfSearch, patternOf } from './pattern.js';
import { type KeysPlace, linkToKeys, type Order } from './place.js';
import { chosenMax, Rows } from './rows.js';
import { keptBytesOf } from './value.js';

/** The search starts when the user has not typed for this time. */
const typingPauseMs = 250;

/** Searches while the user types. Enter searches immediately, and repeats the same search. */
function Search({ place, onAsk }: { place: KeysPlace; onAsk: () => void }) {
  const [typed, setTyped] = useState(place.match);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  /** The last search that was started. The address may still contain an older one. */
  const sent = useRef(place.match);
  useEffect(() => {
    if (place.match !== sent.current) setTyped(place.match);
    sent.current = place.match;
  }, [place.match]);
  useEffect(() => () => clearTimeout(timer.current), []);
  /** The user may open a key before the search starts. */
  const placeNow = useRef(place);
  placeNow.current = place;
  const find = (match: string) => {
    sent.current = match;
    goTo(linkToKeys({ ...placeNow.current, match }), { replace: true });
  };
  return (
    <form
      class="search grow"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        clearTimeout(timer.current);
        if (typed === place.match) onAsk();
        else find(typed);
      }}
    >
      <Icon name="search" />
      <input
        class="input"
        type="search"
        id="find-keys"
        value={typed}
        spellcheck={false}
        autocapitalize="none"
        autocomplete="off"
        aria-label="Filter keys by name or pattern"
        placeholder="Filter by name or pattern"
        onInput={({ currentTarget }) => {
          const { value } = currentTarget;
          setTyped(value);
          clearTimeout(timer.current);
          timer.current = setTimeout(() => find(value), typingPauseMs);
        }}
        onKeyDown={({ key, currentTarget }) => {
          if (key === 'Escape' || key === 'ArrowDown') currentTarget.blur();
        }}
      />
      <kbd class="only-wide">/</kbd>
    </form>
  );
}

interface HeadProps {
  readonly place: KeysPlace;
  readonly list: KeyList;
  readonly onNew: () => void;
  readonly onShowTree: () => void;
}

const orders = [
  ['key', 'By name'],
  ['-bytes', 'Largest first'],
  ['ttl', 'Expiring soonest'],
] as const;

interface ChoiceProps {
  readonly label: string;
  readonly style?: string;
  readonly value: string;
  readonly options: readonly (readonly [value: string, text: string])[];
  readonly onChoose: (value: string) => void;
}

function Choice({ label, style = '', value, options, onChoose }: ChoiceProps) {
  return (
    <select
      class={`input ${style}`}
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChoose(currentTarget.value)}
    >
      {options.map(([each, text]) => (
        <option key={each} value={each}>
          {text}
        </option>
      ))}
    </select>
  );
}

function Head({ place, list, onNew, onShowTree }: HeadProps) {
  const { mayChange } = useRights();
  const { leaderlessSince } = useStore(cluster);
  const isLost = leaderlessSince !== null;
  const types = useValueTypes().map((type) => [type, typeName(type)] as const);
  return (
    <div class="pane-head">
      <div class="line">
        <Search place={place} onAsk={() => list.reload()} />
        <div class="seg no-folders">
          <button type="button" aria-pressed="true" aria-label="List">
            <Icon name="list" />
          </button>
          <button type="button" aria-pressed="false" aria-label="Tree" onClick={onShowTree}>
            <Icon name="tree" />
          </button>
        </div>
        <Choice
          label="Type"
          value={place.type}
          options={[['', 'All types'], ...types]}
          onChoose={(type) => goTo(linkToKeys({ ...place, type }), { replace: true })}
        />
        <Choice
          label="Sort by"
          style="only-phone"
          value={place.order}
          options={orders}
          onChoose={(order) =>
            goTo(linkToKeys({ ...place, order: order as Order }), { replace: true })
          }
        />
        {mayChange('set') && (
          <button
            class="btn"
            type="button"
            aria-label="New key"
            disabled={isLost}
            title={isLost ? noLeaderHint : undefined}
            onClick={onNew}
          >
            <Icon name="add" />
            <span class="only-wide">New key</span>
          </button>
        )}
      </div>
    </div>
  );
}

/**
 * Opens the Bulk actions page for all keys that match, also for those that are not loaded. Without
 * a search, the user has to enter the keys there.
 */
function linkToAll({ db, match, type }: KeysPlace): string {
  return linkTo('many', { db: String(db), match: patternOf(match), type });
}

/** Each update would take a scan of all keys, so the list shows when it was loaded instead. */
function Age({ list }: { list: KeyList }) {
  const { asOf, isBusy } = useStore(list);
  return (
    <span class="age">
      As of {clock(asOf)}{' '}
      <button class="link" type="button" disabled={isBusy} onClick={() => list.reload()}>
        Refresh
      </button>
    </span>
  );
}

function Foot({ place, list, old }: { place: KeysPlace; list: KeyList; old: OldRows | null }) {
  const { rows, found, looked, tookMs, missing } = useStore(list);
  const others = useStore(drafts).filter(({ db, key }) => db !== place.db || key !== place.key);
  const [draft] = others;
  const deleted = rows.filter(({ isDeleted }) => isDeleted).length;
  return (
    <div class="pane-foot stays">
      <span>
        {old?.isUnknown ? 'Results unavailable' : `${count(found - deleted)} found`}
        {rows.length >= rowsMax && `, showing the first ${count(rowsMax)}`}
        {old === null && (
          <span class="only-wide">
            . Searched {plural(looked, 'key')}
            {scopeText(missing)} in {(tookMs / 1000).toFixed(1)} s.
          </span>
        )}
      </span>
      {draft !== undefined && (
        <a href={linkToKeys({ ...place, db: draft.db, key: draft.key })}>{others.length} unsaved</a>
      )}
      <span class="end" />
      {old === null && <Age list={list} />}
      <a href={linkToAll(place)}>Bulk actions…</a>
    </div>
  );
}

interface ChosenProps {
  readonly place: KeysPlace;
  readonly rows: readonly Row[];
  readonly found: number;
  readonly chosen: ReadonlySet<KeyId>;
  readonly onClear: () => void;
}

function countUnrestorable(rows: readonly Row[], chosen: ReadonlySet<KeyId>): number {
  const bytesMax = keptBytesOf(chosen.size);
  const isUnrestorable = ({ type, bytes }: Row) => type !== 'string' || (bytes ?? 0) > bytesMax;
  return rows.filter((row) => chosen.has(row.key) && isUnrestorable(row)).length;
}

/** Replaces the foot of the list while keys are selected. */
function Chosen({ place, rows, found, chosen, onClear }: ChosenProps) {
  const { mayChange } = useRights();
  const { leaderlessSince } = useStore(cluster);
  const [openDialog, setOpenDialog] = useState<'ttl' | 'delete' | null>(null);
  const keys = [...chosen].map((key) => ({ db: place.db, key }));
  const isLost = leaderlessSince !== null;
  const close = (isDone: boolean) => {
    setOpenDialog(null);
    if (isDone) onClear();
  };
  return (
    <div class="pane-foot chosen stays">
      <b>{count(chosen.size)} selected</b>
      {isLost && <span class="hint">Leader unreachable</span>}
      {chosen.size >= chosenMax && found > chosenMax && (
        <a href={linkToAll(place)}>All {count(found)}…</a>
      )}
      <span class="end" />
      {mayChange('pexpire') && (
        <button class="btn" type="button" disabled={isLost} onClick={() => setOpenDialog('ttl')}>
          Set TTL…
        </button>
      )}
      {mayChange('del') && (
        <button
          class="btn removes"
          type="button"
          disabled={isLost}
          onClick={() => setOpenDialog('delete')}
        >
          Delete…
        </button>
      )}
      <button class="icon-btn" type="button" aria-label="Clear selection" onClick={onClear}>
        <Icon name="close" />
      </button>
      {openDialog === 'ttl' && <SetTtl keys={keys} onClose={close} />}
      {openDialog === 'delete' && (
        <DeleteKeys keys={keys} lost={countUnrestorable(rows, chosen)} onClose={close} />
      )}
    </div>
  );
}

interface NothingProps extends Omit<HeadProps, 'onShowTree'> {
  readonly old: OldRows | null;
}

/**
 * The message in place of an empty list. Shows nothing if there are keys, or while they are loaded.
 */
function Nothing({ place, list, old, onNew }: NothingProps) {
  const { mayChange } = useRights();
  const { rows, answers, looked, isRefused, missing } = useStore(list);
  if (rows.length > 0) return null;
  if (isRefused) return <Empty icon="lock" title="Can't list keys" more={old?.why} />;
  if (old !== null) {
    const more = `${old.why} Retrying…`;
    return <Empty icon="clock" title="Couldn't load keys" more={more} />;
  }
  if (answers === null || !isSameQuestion(answers, place)) return <Placeholder />;
  const history = place.match !== '' && <HistoryLink db={place.db} id={keyOfSearch(place.match)} />;
  const { own, all, reachesAll } = shardNames.value;
  const isPart = missing.length > 0 || (!reachesAll && all.some((name) => name !== own));
  if (looked > 0 || isPart) {
    const where = `database ${place.db}${scopeText(missing)}`;
    const title =
      place.match === ''
        ? `No keys${place.type && ' of this type'}`
        : `No keys match ${place.match}`;
    return (
      <Empty
        icon="keys"
        title={isPart ? title + scopeText(missing) : title}
        more={
          looked === 0
            ? `Database ${place.db} is empty there.`
            : `Searched ${plural(looked, 'key')} in ${where}.`
        }
      >
        {history}
      </Empty>
    );
  }
  return (
    <Empty
      icon="mark"
      title={place.db === 0 ? 'No keys yet' : 'This database is empty'}
      more="Add a key here or from any client, and it will appear in this list."
    >
      {mayChange('set') && (
        <button class="btn first" type="button" onClick={onNew}>
          <Icon name="add" />
          New key
        </button>
      )}
      {mayChange('set') && (
        <a class="btn" href={linkTo('many', { db: String(place.db), action: 'import' })}>
          <Icon name="up" />
          Import a file
        </a>
      )}
      {history}
    </Empty>
  );
}

/** Placeholder rows with the final height. They appear if loading takes a while. */
function Placeholder() {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), 300);
    return () => clearTimeout(timer);
  }, []);
  if (!isLate) return null;
  return (
    <table class="table" aria-busy="true">
      <tbody>
        {[1, 2, 3, 2, 1, 3, 2, 1].map((width, at) => (
          <tr key={at}>
            <td>
              <span class={`ghost w${width}`} />
            </td>
            <td>
              <span class="ghost w4" />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function ListPane(props: HeadProps) {
  const { place, list } = props;
  const { rows, looked, found, missing } = useStore(list);
  const { mayChange } = useRights();
  const old = useOldRows(place, list);
  const body = useRef<HTMLDivElement>(null);
  // Another search or order begins at the top, wherever the open key is.
  useEffect(() => body.current!.scrollTo(0, 0), [place.db, place.match, place.type, place.order]);
  const [chosen, choose] = useState<ReadonlySet<KeyId>>(new Set());
  const none = () => choose(new Set());
  useEffect(none, [place.db, place.match, place.type]);
  const canChoose = mayChange('del') || mayChange('pexpire');
  return (
    <section class="pane list" aria-label="Keys">
      <Head {...props} />
      <MissingShards what="keys" missing={missing} />
      {old !== null && rows.length > 0 && <OldRowsNote list={list} old={old} />}
      <div class={old === null ? 'pane-body' : 'pane-body old'} ref={body}>
        {rows.length > 0 ? (
          <Rows place={place} list={list} chosen={canChoose ? chosen : null} onChoose={choose} />
        ) : (
          <Nothing {...props} old={old} />
        )}
      </div>
      {chosen.size > 0 ? (
        <Chosen place={place} rows={rows} found={found} chosen={chosen} onClear={none} />
      ) : (
        looked > 0 && <Foot place={place} list={list} old={old} />
      )}
    </section>
  );
}
