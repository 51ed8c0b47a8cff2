/** Says that the result of a search is unknown, and that the rows in the list are old. */

import { useEffect, useState } from 'preact/hooks';
import { noResponse } from '../../data/api.js';
import { useNow } from '../../data/clock.js';
import { cluster } from '../../data/cluster.js';
import { clock } from '../../data/format.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { isSameQuestion, type KeyList } from './key-list.js';
import type { KeysPlace } from './place.js';

/** Most searches and elections end sooner. */
const shownAfterMs = 1000;

export interface OldRows {
  /** Why the rows may be out of date. */
  readonly why: string;
  /** True if the rows answer another search, or none. */
  readonly isUnknown: boolean;
}

/** Returns null if the list shows the result of the current search. */
export function useOldRows(place: KeysPlace, list: KeyList): OldRows | null {
  const { answers, trouble, isRefused } = useStore(list);
  const { leaderlessSince, silentSince } = useStore(cluster);
  const isUnknown = answers === null || !isSameQuestion(answers, place);
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    setLate(false);
    if (!isUnknown) return;
    const timer = setTimeout(() => setLate(true), shownAfterMs);
    return () => clearTimeout(timer);
  }, [isUnknown, place.db, place.match, place.type, place.order]);
  const now = useNow();
  if (isRefused) return { why: trouble!, isUnknown };
  const lostSince = silentSince ?? leaderlessSince;
  const isShort = lostSince !== null && now - lostSince < shownAfterMs;
  if (isUnknown ? !isLate : isShort || (lostSince ?? trouble) === null) return null;
  if (silentSince !== null) return { why: noResponse, isUnknown };
  if (leaderlessSince !== null) return { why: "This node can't reach a leader.", isUnknown };
  return { why: trouble ?? 'Waiting for a response.', isUnknown };
}

export function OldRowsNote({ list, old }: { list: KeyList; old: OldRows }) {
  const { answers, asOf } = useStore(list);
  const earlier = answers!.match === '' ? 'all keys' : answers!.match;
  return (
    <p class="old-note" role="status">
      <Icon name="clock" />
      <span>
        {old.isUnknown ? (
          <>
            <b>Couldn't load keys.</b> {old.why} Showing earlier results for <code>{earlier}</code>,
            as of {clock(asOf)}.
          </>
        ) : (
          <>
            <b>Showing data from {clock(asOf)}.</b> {old.why}
          </>
        )}
      </span>
    </p>
  );
}
