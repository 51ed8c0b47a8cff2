/**
 * Defines the logged and read-only forms of EXEC, and the checks before any queued command runs.
 */

import { firstLevel } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import {
  type ApplyContext,
  mayTakeLong,
  neededLevel,
  type ReadContext,
  type ReadSpec,
  type WriteSpec,
} from '../../specs/command-spec.js';
import { hasRelayedPrefixes, relayedRefusal } from '../../specs/relayed-writes.js';
import { commonSlot, NO_SLOT, refusalOfSlot, slotOfKeys } from '../../specs/slot-guard.js';
import { noCheck, writeSpec } from '../../specs/spec-helpers.js';

import {
  type CommandOf,
  execOpcode,
  firstCommandAt,
  forEachQueued,
  watchesHold,
} from '../transaction.js';
import { conditionsHold } from './conditions.js';
import { discardedText, TransactionRun } from './transaction-run.js';

export function makeExecSpec(commandOf: CommandOf): WriteSpec {
  const described = {
    group: 'transactions',
    flags: [],
    summary: 'Executes a transaction.',
    levelOf: (args: Args) => {
      let needed = firstLevel;
      forEachQueued(args, (opcode, queued) => {
        needed = Math.max(needed, neededLevel(commandOf(opcode), queued));
      });
      return needed;
    },
  } as const;
  const apply: WriteSpec['apply'] = (context, args, reply) => {
    if (!watchesHold(context, args)) return reply.nilArray();
    const elsewhere = refusalOfShard(context, args, commandOf);
    if (elsewhere !== null) return reply.error(elsewhere);
    if (!meetsConditions(context, args, reply)) return;
    const refusal =
      refusalOfParts(context, args, commandOf) ?? refusalOfRelays(context, args, commandOf);
    if (refusal !== null) return reply.error(discardedText(refusal));
    new TransactionRun(context, context, args, commandOf).run(reply);
  };
  const isQuick: WriteSpec['isQuick'] = (args, scripts) => {
    let areQuick = true;
    forEachQueued(args, (opcode, queued) => {
      areQuick &&= !mayTakeLong(commandOf(opcode), queued, scripts);
    });
    return areQuick;
  };
  return { ...writeSpec(execOpcode, 'exec', -2, described, noCheck, apply), isQuick };
}

/**
 * Creates EXEC for a transaction that only reads, and so isn't logged. It still needs an opcode for
 * being forwarded to another node, and uses the logged EXEC's.
 */
export function makeExecReadSpec(
  { opcode, isQuick: _isQuick, ...described }: WriteSpec,
  commandOf: CommandOf,
): ReadSpec {
  const { check: _check, apply: _apply, ...base } = described;
  return {
    ...base,
    kind: 'read',
    flags: ['readonly'],
    opcode,
    read(context, args, reply) {
      if (!watchesHold(context, args)) return reply.nilArray();
      const elsewhere = refusalOfShard(context, args, commandOf);
      if (elsewhere !== null) return reply.error(elsewhere);
      if (!meetsConditions(context, args, reply)) return;
      new TransactionRun(context, null, args, commandOf).run(reply);
    },
  };
}

/** Returns false after replying if the transaction must not run. */
function meetsConditions(context: ReadContext, args: Args, reply: ReplySink): boolean {
  const outcome = conditionsHold(context, args);
  if (outcome === false) reply.nilArray();
  else if (outcome !== true) reply.error(discardedText(outcome));
  return outcome === true;
}

/** Returns an error text if a part's WriteGuard refuses any write, which fails the transaction. */
function refusalOfParts(
  { parts, level }: ApplyContext,
  args: Args,
  commandOf: CommandOf,
): string | null {
  if (!parts.mayRefuse) return null;
  let refusal: string | null = null;
  forEachQueued(args, (opcode, queued) => {
    const spec = commandOf(opcode);
    if (spec.kind === 'write') refusal ??= parts.refusal(spec, queued, level);
  });
  return refusal;
}

/** Returns an error text if the transaction has a write that a relay forbids. */
function refusalOfRelays(context: ApplyContext, args: Args, commandOf: CommandOf): string | null {
  if (!hasRelayedPrefixes(context)) return null;
  const isDependent = args.length(1) > 0 || firstCommandAt(args) > 2;
  let refusal: string | null = null;
  forEachQueued(args, (opcode, queued, database) => {
    const spec = commandOf(opcode);
    if (spec.kind === 'write' && spec.check(queued, context.level) === null)
      refusal ??= relayedRefusal(context, spec, queued, { database, isDependent });
  });
  return refusal;
}

/** Returns an error text unless all keys are in one hash slot, and this shard serves it. */
function refusalOfShard(
  { keyspace }: ReadContext,
  args: Args,
  commandOf: CommandOf,
): string | null {
  const { shard } = keyspace.slots;
  if (shard === null) return null;
  let slot = NO_SLOT;
  forEachQueued(args, (opcode, queued) => {
    slot = commonSlot(slot, slotOfKeys(commandOf(opcode), queued));
  });
  return refusalOfSlot(shard, slot);
}
