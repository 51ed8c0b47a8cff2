/** The errors that clients receive when the node or the cluster cannot accept a command. */

import { closingErrors, fullDiskOnceError, tooNewPhrase } from '../client/refusal-texts.js';
import type { Args } from '../resp/args.js';
import {
  fullText,
  largerThanMemory,
  outOfMemoryText,
  valueTooLargeText,
} from '../statemachine/api/admission.js';
import type { StreamedView } from '../statemachine/api/keys.js';
import { slotOf } from '../statemachine/api/shards.js';
import { neededLevel, noKeys, type SpecBase } from '../statemachine/api/specs.js';
import type { Refusal } from './group.js';
import { noLeaderReason } from './no-leader.js';
import type { NodeStatus } from './node-status.js';
import type { GroupView } from './nodes.js';
import type { SettingOutcome } from './shared-settings.js';

export const noAuth = 'NOAUTH Authentication required.';
/** The error for a command that was checked against different users than the leader's. */
export const usersChanging = 'TRYAGAIN users are being changed; the command was not executed';

export const stuckError = closingErrors.stuck;
export const wrongDataError = closingErrors.wrongData;

const fullDiskError = 'OOM the cluster is out of disk space; the command was not executed';
/** For all commands of a forwarded batch, some of which may fit when they are sent again. */
export const fullDiskBatchError =
  'TRYAGAIN the cluster is out of disk space; the command was not executed';

export const loadingError = 'LOADING tgcache is loading the dataset in memory';

export const unconfirmedLogin =
  'TRYAGAIN this node cannot confirm the login now; the command was not executed: use another node';

/** The causes of the refusals with the code TRYAGAIN. */
const transientCauses = {
  'hung-disk': 'the disk of this node hangs',
  'new-leader': 'the new leader is still applying its log',
  'changing-leader': 'the leader is confirming its role after a stall, or handing it over',
  'catching-up': 'the node lags behind the leader',
  'held-write': 'writes are paused for a backup of shards or the move of a home',
  overloaded: 'the node is overloaded',
} as const;

const transientRefusals: ReadonlySet<string> = new Set<string>([
  ...Object.keys(transientCauses),
  'wrong-data',
  'stuck',
  'loading',
  'no-leader',
  'unknown-member',
  'unconfirmed-login',
]);

/** Explains why this node can't start a change feed now. Readers retry whatever the cause. */
export function feedRefusalCause({ feeds }: Pick<NodeStatus, 'feeds'>): string {
  if (feeds === null) return 'no leader confirmed in time that this node has all changes';
  if (feeds === 'loading') return 'this node is loading, and does not know all changes yet';
  return feeds === 'wrong-data'
    ? 'the data of this node needs repair'
    : 'the disk of this node does not keep up';
}

/** Returns whether the refusal usually ends by itself, so that the command can be tried again. */
export function isTransient(refusal: Refusal): boolean {
  return transientRefusals.has(refusal);
}

/** Returns whether the client should look for another node instead of waiting on this one. */
export function redirectsClient(refusal: Refusal | null): refusal is 'wrong-data' | 'stuck' {
  return refusal === 'wrong-data' || refusal === 'stuck';
}

/**
 * Returns the error for a refusal. Each of these errors guarantees that the command did not and
 * will not happen.
 */
export function refusalText(
  refusal: Refusal,
  group: GroupView,
  spec: Pick<SpecBase, 'keys'> & Partial<SpecBase>,
  args: Args,
): string {
  switch (refusal) {
    case 'not-leader':
      return moved(group, slotOfCommand(spec, args));
    case 'no-leader':
      return noLeader(group);
    case 'wrong-data':
      return wrongDataError;
    case 'stuck':
      return stuckError;
    case 'unconfirmed-login':
      return unconfirmedLogin;
    case 'loading':
      return loadingError;
    case 'older-member':
      return olderMembers(group, spec, args);
    case 'held-level':
      return tooNew(spec, args, `use level ${neededLevel(spec, args)}`, heldLevel);
    case 'unknown-member':
      return unknownMembers(group);
    case 'out-of-memory':
      return outOfMemoryText(spec, fullText(group.keyspace()));
    case 'too-large':
      return outOfMemoryText(spec, tooLarge(group.keyspace(), args));
    case 'full-disk':
      // An earlier attempt at a TGCACHE ONCE write may still take effect, which OOM would deny.
      return args.attempt === null ? outOfMemoryText(spec, fullDiskError) : fullDiskOnceError;
    default:
      return `TRYAGAIN ${transientCauses[refusal]}; the command was not executed`;
  }
}

/** Returns the error for an oversized value, which blames `memory-limit` or `maxmemory`. */
function tooLarge({ capacity, maxmemory }: StreamedView, { byteLength }: Args): string {
  const isOfLimit = maxmemory === 0 || (byteLength < maxmemory && capacity.isTooLarge(byteLength));
  return isOfLimit ? valueTooLargeText(capacity.valueBytesMax) : largerThanMemory;
}

/**
 * Returns the error for a command that is too large even to receive, or null. A command of up to
 * twice the limit is received in full and then refused, so that its connection can stay open.
 */
export function uploadRefusal({ capacity }: StreamedView, bytes: number): string | null {
  return capacity.isTooLarge(bytes / 2) ? valueTooLargeText(capacity.valueBytesMax) : null;
}

const outdatedText = 'TRYAGAIN users or settings are being changed; the command was not executed';
const uncertainText =
  'UNCERTAIN leadership was lost after the change was logged; it may or may not take effect';

/**
 * Returns the error for a change of shared settings that was not made, or whose outcome is unknown.
 */
export function changeRefusal(
  outcome: NonNullable<SettingOutcome> | { readonly error: string },
  group: GroupView,
  args: Args,
): string {
  if (typeof outcome === 'object') return outcome.error;
  if (outcome === 'unknown') return uncertainText;
  if (outcome === 'outdated') return outdatedText;
  return refusalText(outcome, group, { keys: noKeys }, args);
}

function moved(group: GroupView, slot: number): string {
  const leader = group.leader();
  return leader === null ? noLeader(group) : `MOVED ${slot} ${leader.host}:${leader.port}`;
}

/** Errors name this wrapper instead of the write inside it. */
const onceName = { container: 'tgcache', name: 'once' };

/** Returns the ids of the nodes whose version does not know the command. */
function olderNodes(group: GroupView, spec: Partial<SpecBase>, args: Args): string[] {
  const needed = neededLevel(spec, args);
  const isOlder = (level: number | null) => level !== null && level < needed;
  return group.nodes().flatMap(({ id, level }) => (isOlder(level) ? [id] : []));
}

function olderMembers(group: GroupView, spec: Partial<SpecBase>, args: Args): string {
  const older = olderNodes(group, spec, args).map((id) => `${id} runs an older version`);
  return tooNew(spec, args, 'know it', older.join(', '));
}

const heldLevel = 'auto-raise-level is no, so send TGCACHE RAISE-LEVEL to end the upgrade';

/**
 * Returns the error for a command that is too new for the cluster. `need` says what all nodes would
 * have to do.
 */
function tooNew(spec: Partial<SpecBase>, args: Args, need: string, reason: string): string {
  const { container, name } = args.attempt === null ? spec : onceName;
  const full = container === undefined ? name : `${container}|${name}`;
  return `ERR '${full}' ${tooNewPhrase} ${need}: ${reason}`;
}

function unknownMembers(group: GroupView): string {
  const unknown = group.nodes().flatMap(({ id, level }) => (level === null ? [id] : []));
  return (
    'TRYAGAIN not all nodes have reported their version since this one leads; the command was ' +
    `not executed. Missing: ${unknown.join(', ')}`
  );
}

export function noLeader(group: GroupView): string {
  const isAlone = group.nodes().some(({ hasNoCluster }) => hasNoCluster === true);
  const why = isAlone ? 'this node belongs to no cluster yet, see its log' : noLeaderReason;
  return `CLUSTERDOWN Hash slot not served: ${why}`;
}

/** The slot for keyless commands. The empty key and about one key in 16,000 also hash to it. */
const slotOfNoKey = 0;

/** Returns the slot of the first key. */
function slotOfCommand(spec: Pick<SpecBase, 'keys'>, args: Args): number {
  const { first } = spec.keys;
  if (first === 0 || first >= args.count) return slotOfNoKey;
  return slotOf(args.bytes, args.start(first), args.end(first));
}
