/**
 * Decides from one check's digests which nodes are right. The code is pure, and its test explores
 * it exhaustively.
 *
 * A majority alone proves nothing, because a corrupt leader may have sent its snapshot to other
 * nodes. So a node that has received a snapshot only counts as a witness if it has been proven
 * right since then, or if the snapshot predates the fault. Assuming a single fault, two witnesses
 * that agree are right.
 */
import { type NodeVerdict, staysOut, type Verification } from '../../group/verification.js';
import type { Configuration, LogIndex } from '../../raft/types.js';

export interface Digest {
  readonly digest: string;
  /** These two fields come from the node's `Trust` at the time of the check. */
  readonly copiedIndex: LogIndex;
  readonly copiedFrom: string | null;
}

export interface MemberReport {
  readonly id: string;
  readonly incarnation: string | null;
  /** The digest, or a string that explains why the node doesn't have one. */
  readonly found: Digest | string;
}

export interface Check extends Omit<Verification, 'nodes'> {
  readonly configuration: Pick<Configuration, 'voters' | 'outgoing'>;
  readonly reports: readonly MemberReport[];
}

/** A node that has a digest. `before` is its verdict from the previous check. */
interface Checked extends Digest {
  readonly before: NodeVerdict;
}

/** A node's count of differences starts over if it has gone this long without one. */
const seriesMs = 7 * 86_400_000;

const unchecked = {
  result: 'not checked',
  detail: '',
  isOut: false,
  differedIndex: 0,
  differedAtMs: 0,
  provenIndex: 0,
  differences: 0,
} as const;

export function judge(check: Check, last: Verification | null): Verification {
  const { reports, configuration, ...about } = check;
  const all = reports.map(({ id, incarnation, found }) => {
    const previous = last?.nodes.find((each) => each.id === id && each.incarnation === incarnation);
    return { found, before: previous ?? { id, incarnation, ...unchecked } };
  });
  const checked = all.flatMap(({ found, before }) =>
    typeof found === 'string' ? [] : { ...found, before },
  );
  const isDisputed = new Set(checked.filter(({ before }) => !before.isOut).map(digestOf)).size > 1;
  const agreed = findAgreement(checked, configuration, isDisputed);
  const nodes = all.map(({ found, before }): NodeVerdict => {
    if (typeof found === 'string') return { ...before, result: 'not checked', detail: found };
    const node = { ...before, detail: found.digest };
    if (agreed === null) {
      if (isDisputed) return { ...node, result: 'disputed' };
      return { ...node, result: 'not checked', detail: 'too few other nodes have a digest' };
    }
    if (found.digest !== agreed.digest) return markDifferent(node, found, check);
    const provenIndex = agreed.isProven ? check.index : node.provenIndex;
    return { ...node, result: 'equal', isOut: staysOut(node), provenIndex };
  });
  return { ...about, nodes };
}

const digestOf = ({ digest }: Digest) => digest;

function isWitness({ copiedIndex, before }: Checked): boolean {
  const doubtedIndex = Math.max(copiedIndex, before.differedIndex);
  return !before.isOut && (doubtedIndex === 0 || doubtedIndex < before.provenIndex);
}

/**
 * Returns the newest copy that differs from the node that sent its snapshot. The two were equal at
 * that snapshot, so the fault came later, and older snapshots don't contain it. Returns undefined
 * if there are more than two digests, because that means several faults.
 */
function findDivergedCopy(checked: readonly Checked[]): Checked | undefined {
  if (new Set(checked.map(digestOf)).size !== 2) return undefined;
  const hasDiverged = ({ copiedFrom, copiedIndex, digest }: Checked) => {
    const source = checked.find(({ before }) => before.incarnation === copiedFrom);
    if (copiedFrom === null || source === undefined) return false;
    return source.copiedIndex < copiedIndex && source.digest !== digest;
  };
  return checked.filter(hasDiverged).sort((a, b) => b.copiedIndex - a.copiedIndex)[0];
}

/**
 * Returns the majority's digest if it can be trusted, or null. `isProven` is true if it has two
 * witnesses or all voters agree. A single witness is only enough if there is no dispute, and proves
 * nothing. During a membership change, the previous voters (`outgoing`) need a majority too.
 */
function findAgreement(
  checked: readonly Checked[],
  { voters, outgoing }: Check['configuration'],
  isDisputed: boolean,
): { readonly digest: string; readonly isProven: boolean } | null {
  const diverged = findDivergedCopy(checked);
  // This excludes other nodes that received the same snapshot as `diverged`. If that snapshot was
  // itself corrupt, they would all agree on the same wrong data.
  const predatesFault = (node: Checked) =>
    !node.before.isOut && (node === diverged || node.copiedIndex < (diverged?.copiedIndex ?? 0));
  for (const digest of new Set(checked.map(digestOf))) {
    const group = checked.filter((each) => each.digest === digest);
    const agrees = (id: string) => group.some(({ before }) => before.id === id);
    const isMajority = [voters, outgoing].every(
      (ids) => ids.length === 0 || 2 * ids.filter(agrees).length > ids.length,
    );
    if (!isMajority || group.length < 2) continue;
    const witnesses = group.filter((node) => isWitness(node) || predatesFault(node)).length;
    // If all voters agree, there is no other voter that could have better data.
    const isUnanimous = !isDisputed && [...voters, ...outgoing].every(agrees);
    if (witnesses >= 2 || isUnanimous) return { digest, isProven: true };
    if (witnesses === 1 && !isDisputed) return { digest, isProven: false };
  }
  return null;
}

/** Takes a node out of service, and updates its count of `differences`. */
function markDifferent(node: NodeVerdict, found: Digest, { index, atMs }: Check): NodeVerdict {
  const isNew = !node.isOut || found.copiedIndex > node.differedIndex;
  const earlier = node.isOut || atMs - node.differedAtMs < seriesMs ? node.differences : 0;
  const differences = earlier + Number(isNew);
  const marks = { differedIndex: index, differedAtMs: atMs, differences };
  return { ...node, ...marks, result: 'different', isOut: true };
}

/** Returns whether `node` is out and may be repaired with a snapshot from `source`. */
export function mayRepair(source: NodeVerdict | undefined, node: NodeVerdict | undefined): boolean {
  if (source === undefined || source.isOut || node?.isOut !== true || staysOut(node)) return false;
  return source.result === 'equal' || source.provenIndex >= node.differedIndex;
}
