/**
 * Shows two versions of a value: the one in the cluster and the one that the user typed. Either
 * another client changed the key in the meantime, or it is unknown whether the text was saved.
 */
import { keyTitle } from '../../data/bytes.js';
import { cluster } from '../../data/cluster.js';
import { msOfText, size, span } from '../../data/format.js';
import { useStore } from '../../data/store.js';
import { PageHeader } from '../../parts/page-header.js';
import { Content, waysToShow } from './content.js';
import { changeDraft, type Draft, discard, type FoundValue, save } from './drafts.js';
import { TtlField } from './ttl-field.js';
import { bytesOf } from './typed-text.js';
import { isSameVersion } from './value.js';

interface ConflictProps {
  readonly draft: Draft;
  readonly conflict: FoundValue;
}

function isUnchanged({ draft: { base }, conflict: { value } }: ConflictProps): boolean {
  return value === null || base === null ? value === base : isSameVersion(value, base);
}

const changedTitle = 'This key changed while you were editing';

function textsOf(props: ConflictProps): readonly [title: string, more: string] {
  const { draft, conflict } = props;
  const { leftMs } = draft;
  const key = keyTitle(draft.key);
  if (conflict.hasOtherType) {
    return [
      changedTitle,
      `Another client replaced ${key} with a value that isn't a string. Your edit is kept below, ` +
        "but the console won't overwrite that value.",
    ];
  }
  if (conflict.isUnknown && isUnchanged(props)) {
    return [
      'Your edit may not have been saved',
      `The connection to the leader was lost, and ${key} is unchanged so far. You can ` +
        'safely save again, because your edit is applied at most once.',
    ];
  }
  if (conflict.value === null) {
    const ttl = leftMs === null ? 'had no TTL' : `had a TTL of ${span(leftMs)}`;
    return [
      'This key was deleted while you were editing',
      `${key} was deleted or has expired, but your edit is kept below. It ${ttl} when you ` +
        'opened it.',
    ];
  }
  return [changedTitle, `Another client changed ${key}. Choose which version to keep.`];
}

function Version({ title, bytes }: { title: string; bytes: Uint8Array | null }) {
  return (
    <section class="panel" aria-label={title}>
      <header>
        <h2>{title}</h2>
      </header>
      {bytes === null ? (
        <p class="in hint">The key does not exist.</p>
      ) : (
        <Content bytes={bytes} as={waysToShow(bytes)[0]!} />
      )}
    </section>
  );
}

export function Conflict(props: ConflictProps) {
  const { draft, conflict } = props;
  const { value, hasOtherType = false } = conflict;
  const { leaderlessSince } = useStore(cluster);
  const isLost = leaderlessSince !== null;
  const isTtlWrong = draft.ttl === 'new' && msOfText(draft.ttlText) === null;
  const [title, more] = textsOf(props);
  /** The draft as a change of the version that is in the cluster now. */
  const onTop = { ...draft, base: hasOtherType ? draft.base : value, conflict: null };
  const isGone = value === null && !hasOtherType;
  return (
    <div class="page">
      <PageHeader title={title} description={more} />
      <div class="versions">
        {!hasOtherType && <Version title="Current version" bytes={value?.bytes ?? null} />}
        <Version title="Your version (unsaved)" bytes={bytesOf(draft)} />
      </div>
      {isGone && (
        <div class="form-row">
          <TtlField draft={onTop} />
        </div>
      )}
      <div class="acts-line">
        <button
          class="btn first"
          type="button"
          disabled={isLost || isTtlWrong || hasOtherType}
          onClick={() => void save(onTop)}
        >
          Save mine
        </button>
        <button class="btn" type="button" onClick={() => changeDraft(draft, onTop)}>
          Continue editing
        </button>
        <button class="btn" type="button" onClick={() => discard(draft)}>
          {isGone ? 'Keep it deleted' : 'Discard mine'}
        </button>
        <p class="hint">
          {isLost
            ? "This node can't reach a leader. Your edit is kept here until you can save it."
            : 'Saves only if nobody else has changed the key.'}
          {value !== null && value.length > value.bytes.length && (
            <> The current value is {size(value.length)}. Only the beginning is shown.</>
          )}
        </p>
      </div>
    </div>
  );
}
