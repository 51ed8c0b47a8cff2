/** Requests the log twice a second while the page is visible. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogPage } from '../../../src/features/inspection/shapes/log.js';
import { ResponseError, readJson } from '../../data/api.js';
import { patternOf } from '../keys/pattern.js';
import { joined, readable } from './rows.js';

/** Selects entries by the keys that they change, or those around one entry. */
export interface Wanted {
  readonly match: string;
  readonly entry: number | null;
}

const everyMs = 500;
const answerMsMax = 3000;
/** Maximum number of entries that a search keeps when newer ones arrive. */
const foundMax = 100;
/** Number of entries that are shown before and after a single one. */
const aroundEntry = 10;

const pathOf = (words: Readonly<Record<string, string>>) => `v1/log?${new URLSearchParams(words)}`;

/** A search continues where the previous one ended, as it costs the node some work. */
async function next(wanted: Wanted, last: LogPage | null, signal: AbortSignal): Promise<LogPage> {
  const { entry } = wanted;
  const match = patternOf(wanted.match);
  const asked = { signal, msMax: answerMsMax };
  if (entry !== null) {
    const after = String(Math.max(0, entry - aroundEntry - 1));
    return readJson(pathOf({ after, before: String(entry + aroundEntry + 1) }), asked);
  }
  if (match === null) return readable(await readJson(pathOf({}), asked));
  if (last === null) return readJson(pathOf({ match }), asked);
  // Entries that were not committed may be committed or discarded by now.
  const after = Math.min(last.commitIndex, last.lastIndex);
  const newer = await readJson<LogPage>(pathOf({ match, after: String(after) }), asked);
  const kept = last.entries.filter(({ index }) => index <= after);
  return { ...joined(newer, kept, foundMax), lookedTo: last.lookedTo };
}

/** Keeps what only a leader knows while there is none. Committed entries stay on each disk. */
function remembered(page: LogPage, last: LogPage | null): LogPage {
  if (last === null) return page;
  const disks = page.disks.map((disk) => {
    const before = last.disks.find(({ node }) => node === disk.node)?.through ?? null;
    if (disk.through !== null || before === null) return disk;
    return { ...disk, through: Math.min(before, last.commitIndex) };
  });
  const times = new Map(last.entries.map(({ index, tookMs }) => [index, tookMs]));
  const entries = page.entries.map((entry) => {
    const tookMs = entry.tookMs ?? times.get(entry.index) ?? null;
    return tookMs === entry.tookMs ? entry : { ...entry, tookMs };
  });
  return { ...page, disks, entries };
}

interface Hears {
  page(page: LogPage): void;
  refused(why: string): void;
  silent(): void;
}

async function follow(wanted: Wanted, hears: Hears, signal: AbortSignal): Promise<void> {
  let last: LogPage | null = null;
  while (!signal.aborted) {
    if (!document.hidden) {
      try {
        last = remembered(await next(wanted, last, signal), last);
        hears.page(last);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof ResponseError) hears.refused(error.message);
        else hears.silent();
      }
    }
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}

export interface LogNow {
  /** Null before the first response. */
  readonly shown: LogPage | null;
  /** Number of entries that arrived since the list was paused. */
  readonly newer: number;
  /** Error message if the user has no permission, otherwise null. */
  readonly refusal: string | null;
  readonly isLive: boolean;
  showNewer(): void;
}

function newerThan(shown: LogPage | null, newest: LogPage | null, wanted: Wanted): number {
  if (shown === null || newest === null) return 0;
  if (wanted.match === '') return Math.max(0, newest.lastIndex - shown.lastIndex);
  return newest.entries.filter(({ index }) => index > shown.lastIndex).length;
}

export function useLog(wanted: Wanted, isHeld: boolean): LogNow {
  const [shown, show] = useState<LogPage | null>(null);
  const [newest, setNewest] = useState<LogPage | null>(null);
  const [refusal, setRefusal] = useState<string | null>(null);
  const [isLive, setLive] = useState(true);
  const held = useRef(isHeld);
  held.current = isHeld;
  useEffect(() => {
    const left = new AbortController();
    let isFirst = true;
    const hears: Hears = {
      page(page) {
        setNewest(page);
        if (!held.current || isFirst) show(page);
        isFirst = false;
        setRefusal(null);
        setLive(true);
      },
      refused: setRefusal,
      silent: () => setLive(false),
    };
    void follow(wanted, hears, left.signal);
    return () => left.abort();
  }, [wanted]);
  const newer = isHeld ? newerThan(shown, newest, wanted) : 0;
  return { shown, newer, refusal, isLive, showNewer: () => show(newest) };
}
