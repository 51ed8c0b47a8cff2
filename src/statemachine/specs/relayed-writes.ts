/**
 * Keeps strings that a relay can't vouch for out of its prefix. Any write but a guarded fill may
 * store an old row after its invalidation. So a plain write's value is deleted at once, as if it
 * had been evicted, and a write that has to see its own result is refused.
 */
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { latin1Bytes } from '../bytes/latin1.js';
import { encodePrefix } from '../bytes/prefixes.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { isTentative, type RelayDeadline } from '../keyspace/state/relay-deadlines.js';
import type { ApplyContext, WriteSpec } from './command-spec.js';
import { removeKey } from './key-access.js';
import { keyPositions, useOfKey } from './key-arguments.js';

/** The groups whose writes store strings. */
const stringGroups: ReadonlySet<string> = new Set(['string', 'bitmap', 'hyperloglog']);
const stringType = 0;

/** A key that a command stores under a relayed prefix. */
interface Target {
  readonly at: number;
  readonly deadline: RelayDeadline;
}

/** Returns false if the other functions here have nothing to do. */
export function hasRelayedPrefixes({ keyspace, level }: ApplyContext): boolean {
  return keyspace.relayed.all.length > 0 && level >= Level.pairedRelays;
}

function findTargets(
  { keyspace: { relayed } }: ApplyContext,
  spec: WriteSpec,
  args: Args,
  database: number,
): Target[] {
  const copy = spec.copiesTo?.(args, database);
  if (copy !== undefined) {
    const deadline = relayed.covering(args, copy.at, copy.database);
    return deadline === undefined ? [] : [{ at: copy.at, deadline }];
  }
  // The commands of a script are checked one by one.
  if (!spec.flags.includes('denyoom') || spec.group === 'scripting') return [];
  const targets: Target[] = [];
  for (const [nth, at] of keyPositions(spec, args).entries()) {
    const deadline = relayed.covering(args, at, database);
    if (deadline !== undefined && !useOfKey(spec, args, nth).startsWith('RO'))
      targets.push({ at, deadline });
  }
  return targets.length > 0 && spec.storing?.(args) === 'fill' ? [] : targets;
}

/** A prefix without a pairing doesn't record whether it has had a proof, unless it has one now. */
function onlyTakesFills(deadline: RelayDeadline): boolean {
  return deadline.pairing === undefined ? deadline.untilMs > 0 : !isTentative(deadline);
}

function isString({ keyspace }: ApplyContext, args: Args, at: number, database: number): boolean {
  const record = keyspace.find(args.bytes, args.start(at), args.end(at), database);
  return record !== ABSENT && keyspace.typeOf(record) === stringType;
}

function note(
  context: ApplyContext,
  { name }: WriteSpec,
  { database, prefix }: RelayDeadline,
): void {
  const mistake = { database, prefix, atMs: context.nowMs, command: name };
  context.keyspace.relayed.mistakes.note({ kind: 'unguarded-write', ...mistake });
}

/**
 * Returns the error for a write that must not run, or null. `isDependent` means that a script or
 * WATCH may have made it depend on a read, as a lock does.
 */
export function relayedRefusal(
  context: ApplyContext,
  spec: WriteSpec,
  args: Args,
  { database, isDependent }: { readonly database: number; readonly isDependent: boolean },
): string | null {
  const storesString =
    spec.copiesTo === undefined
      ? stringGroups.has(spec.group)
      : isString(context, args, 1, database);
  if (!storesString) return null;
  const target = findTargets(context, spec, args, database).find(({ deadline }) =>
    onlyTakesFills(deadline),
  );
  if (target === undefined || (!isDependent && spec.storing?.(args) === 'plain')) return null;
  note(context, spec, target.deadline);
  return context.keyspace.budget.noteLimit(
    `ERR '${encodePrefix(latin1Bytes(target.deadline.prefix))}' is a relayed prefix, which only ` +
      'takes guarded fills: give locks, counters and other values a different prefix',
  );
}

/** Call after a write that wasn't refused. */
export function dropUnguarded(context: ApplyContext, spec: WriteSpec, args: Args): void {
  const { keyspace, database, nowMs } = context;
  for (const { at, deadline } of findTargets(context, spec, args, database)) {
    const record = keyspace.find(args.bytes, args.start(at), args.end(at), deadline.database);
    if (isTentative(deadline) && record !== ABSENT) {
      // The prefix now has something to lose, so its relay must not go on to clear it.
      const pairing = { ...deadline.pairing!, lapsesAtMs: nowMs };
      const lapsed = { ...deadline, passesFromMs: null, pairing };
      keyspace.protections.setRelayed(
        keyspace.relayed.all.map((each) => (each === deadline ? lapsed : each)),
      );
    } else if (spec.storing !== undefined && onlyTakesFills(deadline)) {
      if (record !== ABSENT && keyspace.typeOf(record) !== stringType) continue;
      if (record !== ABSENT) removeKey(context, args, at, record);
      note(context, spec, deadline);
    }
  }
}
