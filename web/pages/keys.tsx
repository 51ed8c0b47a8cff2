/** The Keys page: folders, the list of keys, and the value of the open key. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { cluster } from '../data/cluster.js';
import { clock, plural, size } from '../data/format.js';
import { goTo } from '../data/route.js';
import { scopeText } from '../data/shards.js';
import { useShortcuts } from '../data/shortcuts.js';
import { useStore } from '../data/store.js';
import { Icon } from '../parts/icon.js';
import { Conflict } from './keys/conflict.js';
import { Databases } from './keys/databases.js';
import { draftOf, drafts } from './keys/drafts.js';
import { Editor } from './keys/editor.js';
import { FirstSteps } from './keys/first-steps.js';
import { Folders, type FoundFolders } from './keys/folders.js';
import { type KeyList, useKeyList } from './keys/key-list.js';
import { ListPane } from './keys/list-pane.js';
import { NewKey } from './keys/new-key.js';
import { type KeysPlace, linkToKeys, useKeysPlace } from './keys/place.js';
import { ValuePane } from './keys/value-pane.js';

/** The arrow keys move from row to row. The Back button skips these steps. */
function useRowKeys(place: KeysPlace, list: KeyList): void {
  const step = (by: number) => {
    const { rows } = list.value;
    const at = rows.findIndex(({ key }) => key === place.key);
    const row = rows[at < 0 ? 0 : at + by];
    if (row !== undefined) goTo(linkToKeys({ ...place, key: row.key }), { replace: at >= 0 });
  };
  useShortcuts({
    arrowdown: () => step(1),
    arrowup: () => step(-1),
    '/': () => document.getElementById('find-keys')?.focus(),
    escape: () => place.key !== null && goTo(linkToKeys({ ...place, key: null })),
  });
}

/**
 * On a phone, the list and the value scroll with the page, one at a time. The value begins at its
 * top, and the list keeps its scroll position.
 */
function usePageScroll(isOpen: boolean): void {
  const listTop = useRef(0);
  useLayoutEffect(() => {
    if (isOpen) return;
    const note = () => {
      listTop.current = scrollY;
    };
    addEventListener('scroll', note, { passive: true });
    return () => removeEventListener('scroll', note);
  }, [isOpen]);
  useLayoutEffect(() => scrollTo(0, isOpen ? 0 : listTop.current), [isOpen]);
}

function Total({ folders, asOf }: { folders: FoundFolders; asOf: number }) {
  const { leaderlessSince } = useStore(cluster);
  const { moreKeys, ownKeys, moreBytes, ownBytes } = folders;
  const keys = folders.folders.reduce((sum, folder) => sum + folder.keys, moreKeys + ownKeys);
  const bytes = folders.folders.reduce((sum, folder) => sum + folder.bytes, moreBytes + ownBytes);
  return (
    <div class="pane-foot">
      {plural(keys, 'key')}, {size(bytes)}
      {scopeText(folders.missing)}
      {leaderlessSince !== null && `, as of ${clock(asOf)}`}
    </div>
  );
}

export function Keys() {
  const place = useKeysPlace();
  const list = useKeyList(place);
  const { asOf, looked, round, missing } = useStore(list);
  useStore(drafts);
  const [isNew, setNew] = useState(false);
  const [showsTree, showTree] = useState(false);
  const [folders, setFolders] = useState<FoundFolders | null>(null);
  useRowKeys(place, list);
  usePageScroll(place.key !== null);
  const at = place.key === null ? null : { db: place.db, key: place.key };
  const draft = at === null ? undefined : draftOf(at);
  const isEmpty = at === null && asOf > 0 && looked === 0 && missing.length === 0;
  const back = linkToKeys({ ...place, key: null });
  if (draft?.conflict) return <Conflict draft={draft} conflict={draft.conflict} />;
  // While no key is open, the list has the space for long names.
  const hasValue = at !== null || (isEmpty && place.db === 0);
  const styles = ['panes', at !== null && 'opened', showsTree && 'as-tree', !hasValue && 'wide'];
  return (
    <div class={styles.filter(Boolean).join(' ')}>
      <h1 class="pane-title">Keys</h1>
      <section class="pane folders" aria-label="Folders">
        <div class="pane-head">
          <div class="line">
            <Databases
              value={place.db}
              round={round}
              onChoose={(db) => goTo(linkToKeys({ ...place, db, match: '', key: null }))}
            />
            <button class="btn no-folders end" type="button" onClick={() => showTree(false)}>
              <Icon name="list" />
              Show keys
            </button>
          </div>
        </div>
        <div class="pane-body">
          <Folders key={place.db} place={place} round={round} onLoad={setFolders} />
        </div>
        {folders !== null && <Total folders={folders} asOf={asOf} />}
      </section>
      <ListPane
        place={place}
        list={list}
        onNew={() => setNew(true)}
        onShowTree={() => showTree(true)}
      />
      {hasValue && (
        <section class="pane value" aria-label="Value">
          {at === null ? (
            <FirstSteps />
          ) : draft === undefined ? (
            <ValuePane key={`${at.db} ${at.key}`} at={at} back={back} />
          ) : (
            <Editor key={`${at.db} ${at.key}`} draft={draft} />
          )}
        </section>
      )}
      {isNew && (
        <NewKey
          db={place.db}
          folder={/^[^*?[\]\\]*:(?=\*$)/.exec(place.match)?.[0] ?? ''}
          onClose={() => setNew(false)}
          onOpen={(key) => {
            setNew(false);
            list.reload();
            goTo(linkToKeys({ ...place, key }));
          }}
        />
      )}
    </div>
  );
}
