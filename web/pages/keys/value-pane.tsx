/** The open key: its value, its TTL, and other facts. */
import { useMemo, useState } from 'preact/hooks';
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import { noResponse } from '../../data/api.js';
import { keyText, keyTitle } from '../../data/bytes.js';
import { useNow } from '../../data/clock.js';
import { cluster, noLeaderHint } from '../../data/cluster.js';
import { about, clock, count, plural, size } from '../../data/format.js';
import { typeName } from '../../data/key-kinds.js';
import { showNote } from '../../data/notes.js';
import { linkTo } from '../../data/route.js';
import { useRights } from '../../data/session.js';
import { chooseShard } from '../../data/shards.js';
import { useShortcuts } from '../../data/shortcuts.js';
import { useStore } from '../../data/store.js';
import { DownloadLink } from '../../parts/download-link.js';
import { Empty } from '../../parts/empty.js';
import { HistoryLink } from '../../parts/history-link.js';
import { Icon } from '../../parts/icon.js';
import { KeyHeading } from '../../parts/key-name.js';
import { Segments } from '../../parts/segments.js';
import { Ttl } from '../../parts/ttl.js';
import { canUndoDelete, deleteKey } from './actions.js';
import { BloomFilter } from './bloom-filter.js';
import { Content, copiedText, type ShownAs, waysToShow } from './content.js';
import { DeleteKeys, SetTtl } from './dialogs.js';
import { DocumentTree } from './document-tree.js';
import { beginDraft } from './drafts.js';
import { useEditObstacle } from './edit-obstacle.js';
import { evictionRisk } from './eviction-risk.js';
import { fileNameOf, type Unpacked, useUnpacked } from './formats.js';
import { isEditable } from './member-kinds.js';
import { Members } from './members.js';
import { type OpenValue, useOpenValue, type ValueState } from './open-value.js';
import { OtherValue } from './other-value.js';
import { openValue, packingNames } from './stored-form.js';
import { Stream } from './stream.js';
import { splitTags } from './tags.js';
import {
  type KeyAt,
  keptBytesMax,
  pathOf,
  readValue,
  shownBytesMax,
  type Value,
  withMarks,
} from './value.js';

const names: Readonly<Record<ShownAs, string>> = {
  json: 'JSON',
  text: 'Text',
  msgpack: 'MessagePack',
  image: 'Image',
  hex: 'Hex',
};

async function copy(text: string, what: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
    showNote('done', `Copied ${what}`, '');
  } catch {
    // Browsers allow it only on localhost and over HTTPS.
    showNote(
      'not-done',
      `Couldn't copy ${what}`,
      'Browsers only allow clipboard access on localhost or over HTTPS.',
    );
  }
}

const tooLong = "Values larger than 1 MiB can't be edited in the console.";

/** Reads the whole value again and opens the editor. */
async function edit(at: KeyAt): Promise<void> {
  const answer = await readValue(at, { bytesMax: keptBytesMax }).catch(() => null);
  const found = answer?.kind === 'value' ? answer.value : null;
  const value = found && (await withMarks(at, found).catch(() => null));
  // Saving only the beginning of a value would delete the rest.
  if (value !== null && value.length === value.bytes.length) {
    const opened = await openValue(value);
    if (!opened.isTooLong) return beginDraft(at, opened);
    const why =
      "The decompressed value is larger than 1 MiB, so it can't be edited in the console.";
    return showNote('not-done', `Couldn't edit ${keyTitle(at.key)}`, why);
  }
  const missing = answer?.kind === 'none' ? 'The key does not exist.' : noResponse;
  const why = value !== null ? tooLong : answer?.kind === 'refused' ? answer.why : missing;
  showNote('not-done', `Couldn't edit ${keyTitle(at.key)}`, why);
}

/** Returns why nothing can be changed now. Null if it can. */
function useObstacle(value: Value | null): string | null {
  const isTooLong = value !== null && value.length > keptBytesMax;
  return useEditObstacle(['set']) ?? (isTooLong ? tooLong : null);
}

/** Deletes a key. If that cannot be undone, the user is asked first. */
function DeleteButton({ at }: { at: KeyAt }) {
  const { leaderlessSince } = useStore(cluster);
  const [asks, setAsks] = useState(false);
  const tryDelete = async () => {
    if (await canUndoDelete(at)) void deleteKey(at);
    else setAsks(true);
  };
  return (
    <>
      <button
        class="icon-btn"
        type="button"
        aria-label="Delete key"
        title={leaderlessSince === null ? 'Delete key' : noLeaderHint}
        disabled={leaderlessSince !== null}
        onClick={() => void tryDelete()}
      >
        <Icon name="delete" />
      </button>
      {asks && <DeleteKeys keys={[at]} lost={1} onClose={() => setAsks(false)} />}
    </>
  );
}

function TtlButton({ at, state }: { at: KeyAt; state: ValueState }) {
  const { mayChange } = useRights();
  const { leaderlessSince } = useStore(cluster);
  const [isOpen, setOpen] = useState(false);
  if (!mayChange('pexpire')) return null;
  return (
    <>
      <button
        class="link"
        type="button"
        disabled={leaderlessSince !== null}
        onClick={() => setOpen(true)}
      >
        Set TTL
      </button>
      {isOpen && (
        <SetTtl keys={[at]} until={untilOf(state) ?? null} onClose={() => setOpen(false)} />
      )}
    </>
  );
}

/** Returns the expiry on the clock of performance.now(). Undefined if it is not known. */
function untilOf({ value, facts, factsAsOf }: ValueState): number | null | undefined {
  if (value !== null) return value.until;
  const ttlMs = facts?.ttlMs;
  return typeof ttlMs === 'number' ? performance.now() + ttlMs + factsAsOf - Date.now() : ttlMs;
}

function Size({ value, facts }: ValueState) {
  const used = facts?.bytes == null ? null : `${size(facts.bytes)} in memory`;
  if (value === null) return <>{used ?? 'hidden'}</>;
  return (
    <>
      {size(value.length)}
      {used !== null && <small class="only-wide"> {used}</small>}
    </>
  );
}

function Head({ at, state, isHeld }: { at: KeyAt; state: ValueState; isHeld: boolean }) {
  const { may, mayChange } = useRights();
  const { value, facts, isGone, isCollection } = state;
  return (
    <>
      <div class="top-line">
        <KeyHeading id={at.key} />
        <AsOf state={state} isHeld={isHeld} />
        <button
          class="icon-btn"
          type="button"
          aria-label="Copy key name"
          title="Copy key name"
          onClick={() => void copy(keyText(at.key), 'the key name')}
        >
          <Icon name="copy" />
        </button>
        {value !== null && !isGone && (
          <DownloadLink
            look="icon-btn"
            path={pathOf(at)}
            name={fileNameOf(at, value)}
            label="Download value"
          >
            <Icon name="down" />
          </DownloadLink>
        )}
        {mayChange('del') && !isGone && <DeleteButton at={at} />}
      </div>
      {(value !== null || isCollection) && !isGone && (
        <dl class="figures">
          <div>
            <dt>TTL</dt>
            <dd>
              <Ttl until={may('pttl') ? untilOf(state) : undefined} />{' '}
              <TtlButton at={at} state={state} />
            </dd>
          </div>
          {facts !== null && facts.type !== 'string' && (
            <div>
              <dt>Type</dt>
              <dd>{typeName(facts.type)}</dd>
            </div>
          )}
          <div>
            <dt>Size</dt>
            <dd>
              <Size {...state} />
            </dd>
          </div>
        </dl>
      )}
    </>
  );
}

interface Shown {
  /** The unpacked value, the value without its tags, or the value itself. */
  readonly bytes: Uint8Array;
  readonly ways: readonly ShownAs[];
  readonly as: ShownAs;
  readonly unpacked: Unpacked | null;
  /** The tags that were left out of `bytes`. */
  readonly tags: readonly string[] | null;
}

/** Says which part of the value is shown, and in which form it is stored. */
function ShownPart({ value, shown }: { value: Value; shown: Shown }) {
  const { bytes, as, unpacked, tags } = shown;
  if (tags !== null) {
    return (
      <p class="hint">
        Tags: <bdi>{tags.join(', ')}</bdi>. Choose Hex to see how they are stored.
      </p>
    );
  }
  const seen = as === 'hex' ? Math.min(bytes.length, shownBytesMax) : bytes.length;
  if (unpacked !== null) {
    return (
      <p class="hint">
        Compressed with {packingNames[unpacked.from]}.{' '}
        {unpacked.isPart || seen < bytes.length
          ? `Showing the first ${size(seen)}.`
          : `Decompressed size: ${size(bytes.length)}.`}
      </p>
    );
  }
  if (seen === value.length) return null;
  return (
    <p class="hint">
      Showing the first {size(seen)} of {size(value.length)}. Download the value to see the rest.
    </p>
  );
}

interface ToolsProps {
  readonly at: KeyAt;
  readonly value: Value;
  readonly shown: Shown;
  readonly onShowAs: (as: ShownAs) => void;
}

function Tools({ at, value, shown, onShowAs }: ToolsProps) {
  const { mayChange } = useRights();
  const obstacle = useObstacle(value);
  const { bytes, ways, as } = shown;
  return (
    <div class="value-tools">
      <Segments
        label="Show as"
        options={ways.map((way) => [way, names[way]] as const)}
        value={as}
        onChoose={onShowAs}
      />
      {value.length === value.bytes.length && as !== 'image' && (
        <button
          class="icon-btn only-wide"
          type="button"
          aria-label="Copy value"
          title="Copy value"
          onClick={() => void copy(copiedText(bytes, as), 'the value')}
        >
          <Icon name="copy" />
        </button>
      )}
      <div class="end">
        {mayChange('set') && (
          <button
            class="btn first"
            type="button"
            disabled={obstacle !== null}
            title={obstacle ?? undefined}
            onClick={() => void edit(at)}
          >
            <Icon name="edit" />
            Edit
          </button>
        )}
      </div>
      {obstacle !== null && <p class="hint">{obstacle}</p>}
      <ShownPart value={value} shown={shown} />
    </div>
  );
}

const keptTexts = {
  noevict: 'Protected from eviction: set with NOEVICT',
  blessed: 'Protected from eviction: marked with BLESS',
  'waited-for': 'Protected from eviction: clients have blocked on it',
  prefix: 'Protected from eviction: matches keep-prefixes',
  groups: 'Protected from eviction: has consumer groups',
} as const;

function Facts({ facts, factsAsOf }: { facts: KeyFacts; factsAsOf: number }) {
  const now = useNow();
  const { changed, holders, waiting, kept } = facts;
  const risk = evictionRisk(facts);
  // These links lead to pages about one shard, which must be that of the key.
  const toShard = { onClick: () => chooseShard(facts.shard) };
  return (
    <ul class="fact-list">
      {facts.shard !== undefined && (
        <li>
          <Icon name="shards" />
          <span>Shard: {facts.shard}</span>
        </li>
      )}
      <li>
        <Icon name="log" />
        {changed === null ? (
          <span>Last changed: unknown</span>
        ) : (
          <span>
            Last changed {about(Math.max(0, changed.agoMs + now - factsAsOf))} ago, near{' '}
            <a {...toShard} href={linkTo('log', { entry: String(changed.entry) })}>
              entry {count(changed.entry)}
            </a>
          </span>
        )}
      </li>
      {holders !== null && holders > 0 && (
        <li>
          <Icon name="near" />
          <span>
            Tracked by{' '}
            <a {...toShard} href="#near">
              {plural(holders, 'near cache')}
            </a>
          </span>
        </li>
      )}
      {waiting !== null && waiting > 0 && (
        <li>
          <Icon name="clock" />
          <span>
            Blocked clients:{' '}
            <a {...toShard} href="#clients">
              {count(waiting)}
            </a>
          </span>
        </li>
      )}
      {kept && (
        <li>
          <Icon name="leave" />
          <a {...toShard} href="#eviction">
            {keptTexts[kept]}
          </a>
        </li>
      )}
      {risk !== null && (
        <li>
          <Icon name="leave" />
          <span>
            <a {...toShard} href="#eviction">
              Eviction risk
            </a>
            : {risk}
          </span>
        </li>
      )}
    </ul>
  );
}

function Waiting({ at, state }: { at: KeyAt; state: ValueState }) {
  const { trouble, isGone, isLate } = state;
  if (isGone && trouble === null) {
    return (
      <Empty
        icon="keys"
        title="Key not found"
        more="It may have been deleted or expired. Lists are also removed when they become empty."
      >
        <HistoryLink db={at.db} id={at.key} />
      </Empty>
    );
  }
  if (trouble === null) return null;
  if (isLate) {
    return (
      <Empty
        icon="clock"
        title="Couldn't load the value"
        more="The node or its leader can't be reached. Retrying…"
      />
    );
  }
  return <Empty icon="info" title="Can't show this value" more={trouble} />;
}

/** Space pauses and resumes the updates of the value. */
function useHold(open: OpenValue): boolean {
  const [isHeld, setHeld] = useState(false);
  useShortcuts({
    ' ': () => {
      open.isHeld = !isHeld;
      setHeld(!isHeld);
      void open.refresh();
    },
  });
  return isHeld;
}

function AsOf({ state, isHeld }: { state: ValueState; isHeld: boolean }) {
  if (state.value === null && !state.isCollection) return null;
  if (state.trouble === null && !isHeld) return null;
  return (
    <span class="pill wait" title={state.trouble ?? undefined}>
      <Icon name={isHeld ? 'hold' : 'clock'} />
      {isHeld ? 'paused, ' : ''}as of {clock(state.asOf)}
    </span>
  );
}

/** Returns null while there is nothing to show. */
function useShown(value: Value | null, chosen: ShownAs | null): Shown | null {
  const unpacked = useUnpacked(value);
  const bytes = unpacked?.bytes ?? value?.bytes;
  const tagged = useMemo(
    () => (bytes === undefined || unpacked ? null : splitTags(bytes)),
    [bytes, unpacked],
  );
  const content = tagged?.bytes ?? bytes;
  const ways = useMemo(() => (content === undefined ? [] : waysToShow(content)), [content]);
  const as = chosen !== null && ways.includes(chosen) ? chosen : ways[0];
  if (bytes === undefined || as === undefined || unpacked === undefined) return null;
  const shown = tagged === null || as === 'hex' ? { bytes, tags: null } : tagged;
  return { ...shown, ways, as, unpacked };
}

function Collection({ at, facts, isHeld }: { at: KeyAt; facts: KeyFacts; isHeld: boolean }) {
  const { type } = facts;
  if (type === 'stream') return <Stream at={at} isHeld={isHeld} />;
  if (type === 'ReJSON-RL') return <DocumentTree at={at} isHeld={isHeld} />;
  if (type === 'MBbloom--') return <BloomFilter at={at} isHeld={isHeld} />;
  if (isEditable(type)) return <Members at={at} type={type} isHeld={isHeld} />;
  return <OtherValue at={at} facts={facts} isHeld={isHeld} />;
}

export function ValuePane({ at, back }: { at: KeyAt; back: string }) {
  const open = useOpenValue(at);
  const isHeld = useHold(open);
  const [chosen, choose] = useState<ShownAs | null>(null);
  const state = open.value;
  const { value, facts, factsAsOf, isGone, isCollection } = state;
  const type = isCollection && !isGone && facts !== null ? facts.type : null;
  const shown = useShown(value, chosen);
  const isShown = type !== null || (shown !== null && !isGone);
  const obstacle = useObstacle(value);
  useShortcuts({
    e: () => {
      if (type === null && !isGone && obstacle === null) void edit(at);
    },
  });
  return (
    <>
      <div class="value-head">
        <a class="btn only-phone" href={back}>
          <Icon name="left" />
          Back to keys
        </a>
        <Head at={at} state={state} isHeld={isHeld} />
      </div>
      {type !== null && <Collection key={type} at={at} facts={facts!} isHeld={isHeld} />}
      {value !== null && shown !== null && !isGone && (
        <>
          <Tools at={at} value={value} shown={shown} onShowAs={choose} />
          <div class="pane-body">
            <Content bytes={shown.bytes} as={shown.as} />
          </div>
        </>
      )}
      {!isShown && <Waiting at={at} state={state} />}
      {isShown && facts !== null && <Facts facts={facts} factsAsOf={factsAsOf} />}
    </>
  );
}
