/** Texts about changes of the leader: the reason, and the impact on clients. */
import type {
  LeaderReason,
  Leaders,
  LeaderTerm,
} from '../../src/features/inspection/shapes/leaders.js';
import { readJson } from './api.js';
import { about, plural } from './format.js';
import { showNote } from './notes.js';
import { goTo } from './route.js';
import { chooseShard, shardNames } from './shards.js';

const because = {
  'hung-disk': ' because its disk was hanging',
  'slow-disk': ' because its disk was slow',
  'wrong-data': ' because its data had diverged',
  pauses: ' because its process kept pausing',
} as const;

export function leaderChangeReason(why: LeaderReason): string {
  switch (why.kind) {
    case 'first':
      return 'The cluster was created.';
    case 'silent':
      return `${why.node} did not respond for ${about(why.ms)}.`;
    case 'handed-over':
      return `${why.node} transferred leadership${why.ailment ? because[why.ailment] : ''}.`;
    case 'cut-off':
      return `${why.node} lost contact with a majority and was re-elected.`;
    case 'restarted':
      return 'The nodes restarted.';
    case 'unknown':
      return 'The reason is unknown.';
  }
}

/** Returns an empty text if the impact is unknown or there were no clients. */
export function leaderChangeImpact({ why, withoutWritesMs, notKnown }: LeaderTerm): string {
  if (why.kind === 'first' || withoutWritesMs === null) return '';
  const time = withoutWritesMs < 100 ? `${withoutWritesMs} ms` : about(withoutWritesMs);
  if (why.kind === 'handed-over' && notKnown === 0)
    return `Writes paused for ${time}, no commands failed`;
  const open =
    notKnown === null || notKnown === 0
      ? ''
      : `, ${plural(notKnown, 'write')} with an unknown outcome`;
  return `Writes unavailable for ${time}${open}, no acknowledged writes lost`;
}

/** The new leader records the change as soon as it can, and may add details later. */
const tries = 10;
const betweenMs = 300;

/** Most elections end before a user can see them, so the page reports them afterwards. */
export async function announceNewLeader(term: number): Promise<void> {
  for (let at = 0; at < tries; at++) {
    await new Promise<void>((resolve) => setTimeout(resolve, betweenMs));
    const asked = readJson<Leaders>('v1/cluster/leaders', { shard: null });
    const { terms } = await asked.catch(() => ({ terms: [] }));
    const row = terms.find((each) => each.term === term);
    if (row === undefined) continue;
    const text = `${leaderChangeReason(row.why)} ${leaderChangeImpact(row)}`.trim();
    const show = () => {
      chooseShard(shardNames.value.own);
      goTo('#nodes');
    };
    return showNote('done', `${row.leader} is the new leader`, text, [
      { text: 'View nodes', run: show },
    ]);
  }
}
