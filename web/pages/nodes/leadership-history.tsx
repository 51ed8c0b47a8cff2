/** The last leaders, with the reason for each change. */
import type { Leaders, LeaderTerm } from '../../../src/features/inspection/shapes/leaders.js';
import { about, joined, moment } from '../../data/format.js';
import { leaderChangeImpact, leaderChangeReason } from '../../data/leaders.js';
import { useVisitedCluster } from '../../data/visited-cluster.js';

/** `next` is the newer term. Null if there is none. */
function Term({ row, next }: { row: LeaderTerm; next: LeaderTerm | null }) {
  const view = useVisitedCluster(next === null);
  // The next leader has not recorded its term yet, or there is no leader.
  const isLost = view !== null && (view.leader !== row.leader || view.term > row.term);
  // Only the next leader records when this term ended. The time in between belongs to neither.
  const until = next === null ? null : next.since - (next.withoutWritesMs ?? 0);
  const length = until === null ? '' : ` for ${about(Math.max(0, until - row.since))}`;
  const leadsNow = next === null && !isLost;
  const voters = row.votes.filter(({ answer }) => answer === 'for').map(({ node }) => node);
  const facts = [
    leaderChangeImpact(row),
    voters.length === 0 ? '' : `Votes: ${joined(voters)}`,
  ].filter((fact) => fact !== '');
  return (
    <li>
      <b>Term {row.term}</b>
      <div>
        <h3>
          {row.leader}{' '}
          {leadsNow
            ? `has led since ${moment(row.since)}`
            : `led${length} from ${moment(row.since)}`}
        </h3>
        <p>{leaderChangeReason(row.why)}</p>
        <small>{facts.join(' · ')}</small>
      </div>
    </li>
  );
}

const termsShown = 20;

/** Shows the newest terms first. */
export function LeadershipHistory({ terms }: Leaders) {
  return (
    <ol class="history">
      {terms.slice(0, termsShown).map((row, at) => (
        <Term key={row.term} row={row} next={terms[at - 1] ?? null} />
      ))}
    </ol>
  );
}
