/** The Raft log page: the latest entries, or those around one, and the nodes that have them. */
import { useMemo, useRef, useState } from 'preact/hooks';
import type { LogPage } from '../../src/features/inspection/shapes/log.js';
import { count, plural } from '../data/format.js';
import { useIsRead } from '../data/reading.js';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useShortcuts } from '../data/shortcuts.js';
import { Empty } from '../parts/empty.js';
import { PageHeader } from '../parts/page-header.js';
import { PatternField } from '../parts/pattern-field.js';
import { PauseButton, PauseStatus } from '../parts/pause-updates.js';
import { Stats } from '../parts/stats.js';
import { useLog, type Wanted } from './log/follow.js';
import { Signs } from './log/signs.js';
import { Stream } from './log/stream.js';
import { logStats } from './log/texts.js';

/** Says why the wanted entries are missing. Shows nothing if they are in the list. */
function Missing({ wanted: { match, entry }, page }: { wanted: Wanted; page: LogPage }) {
  const { lastIndex, lookedTo, entries } = page;
  if (entry !== null) {
    if (entries.some(({ index }) => index === entry)) return null;
    const title =
      entry > lastIndex
        ? `Entry ${count(entry)} doesn't exist yet`
        : `Entry ${count(entry)} is no longer in this node's memory`;
    return <Empty icon="log" title={title} more={`The latest entry is ${count(lastIndex)}.`} />;
  }
  if (entries.length > 0) return null;
  const looked = plural(Math.max(0, lastIndex - lookedTo + 1), 'entry', 'entries');
  return (
    <Empty
      icon="search"
      title={match === '' ? 'No entries' : `No entries match ${match}`}
      more={`Searched the latest ${looked}. New matches will appear here.`}
    />
  );
}

function EntryField({ entry }: { entry: number | null }) {
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        goTo(linkTo('log', { entry: String(new FormData(event.currentTarget).get('entry')) }));
      }}
    >
      <input
        class="input"
        key={entry}
        name="entry"
        inputMode="numeric"
        pattern="\d*"
        autocomplete="off"
        size={10}
        placeholder="Entry number"
        aria-label="Entry number"
        defaultValue={entry === null ? '' : String(entry)}
      />
    </form>
  );
}

export function Log() {
  const entry = Number(usePlace().words.get('entry')) || null;
  const [match, setMatch] = useState('');
  const wanted = useMemo(() => ({ match, entry }), [match, entry]);
  const [isStopped, setStopped] = useState(false);
  const [list, tools] = [useRef<HTMLDivElement>(null), useRef<HTMLElement>(null)];
  const isHeld = useIsRead(list, tools) || isStopped;
  const log = useLog(wanted, isHeld);
  const shortcuts = useMemo(() => ({ ' ': () => setStopped((is) => !is) }), []);
  useShortcuts(shortcuts);
  const { shown, refusal, isLive, showNewer } = log;
  const newer = log.newer > 0 ? plural(log.newer, 'newer entry', 'newer entries') : null;
  return (
    <div class="page">
      <PageHeader
        title="Raft log"
        description="Each change is an entry, committed once a majority of the voters stores it."
      />
      {shown !== null && isLive && <Stats stats={logStats(shown)} />}
      <section class="panel" aria-label="Entries, newest first">
        <header class="stream-tools" ref={tools}>
          {entry === null ? (
            <>
              <PauseButton isStopped={isStopped} onClick={() => setStopped(!isStopped)} />
              <PatternField
                label="Filter keys"
                placeholder="Filter by key name or pattern"
                value={match}
                onChange={setMatch}
              />
            </>
          ) : (
            <a class="btn" href={linkTo('log')}>
              Latest entries
            </a>
          )}
          <EntryField entry={entry} />
        </header>
        {refusal === null && entry === null && (
          <PauseStatus {...{ isLive, isStopped, isHeld, newer }} onShow={showNewer} />
        )}
        <div ref={list}>
          {refusal !== null && <Empty icon="lock" title="Couldn't load the log" more={refusal} />}
          {refusal === null && shown !== null && <Stream page={shown} wanted={wanted} />}
          {shown !== null && <Missing wanted={wanted} page={shown} />}
        </div>
        <Signs />
      </section>
    </div>
  );
}
