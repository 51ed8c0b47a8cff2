/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH. Commands are queued in the session. EXEC combines them
 * into one command with a single log entry, or into one read. The versions of watched keys are
 * compared when it is executed.
 */
import { assert } from '../../errors.js';
import type { PublishedMessage } from '../../group/cluster-subscribers.js';
import type { Group, SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import {
  conditionKeysIn,
  conditionSpec,
  execReadSpec,
  execSpec,
  missingKeyMark,
  watchVersion,
} from '../../statemachine/api/commands.js';
import { KEY_BYTES_MAX } from '../../statemachine/api/keys.js';
import { allKeys, noKeys, type ReadContext, withKeyUses } from '../../statemachine/api/specs.js';
import type { Acl } from '../acl/acl.js';
import { withRights } from '../acl/script-rights.js';
import { undoExecution } from '../clients/awaited-exec.js';
import { Client } from '../clients/client.js';
import { hashImportSpec } from '../clients/fieldsets.js';
import { PackedBlock, QueuedCommands } from '../clients/queued-commands.js';
import {
  type ClientCommand,
  type CommandQueue,
  conditionsIn,
  type Execution,
  type LocalCommand,
  type QueuedCommand,
} from '../clients/session.js';
import { keyTooLong } from '../command-checks.js';
import type { Dispatcher } from '../dispatcher.js';
import type { LiveSettings } from '../live-settings.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';
import type { UsageMeter } from '../metrics/usage.js';
import type { MissingWatches } from '../pushes/missing-watches.js';
import type { Monitors } from '../pushes/monitors.js';
import type { PubSub } from '../pushes/pubsub.js';

export interface TransactionCommandParts {
  readonly missingWatches: Pick<MissingWatches, 'add' | 'vouchFor'>;
  readonly nodeId: string;
  readonly group: Group;
  readonly dispatcher: Dispatcher;
  readonly live: LiveSettings;
  readonly acl: Acl;
  readonly usage: UsageMeter;
  readonly monitors: Monitors;
  readonly pubsub: Pick<PubSub, 'publish' | 'withholding' | 'saveSubscriptions'>;
}

const noArgs = new Args();
const shared = {
  group: 'transactions',
  acl: ['fast', 'transaction'],
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
} as const;

export function transactionCommands(
  parts: TransactionCommandParts,
): (LocalSpec | SessionReadSpec)[] {
  return [
    local(
      'multi',
      1,
      { ...shared, anytime: true, since: '1.2.0', summary: 'Begins queuing commands for EXEC.' },
      multi,
    ),
    local(
      'discard',
      1,
      // Unlike MULTI, this waits for pending commands. Otherwise, a pending WATCH would take effect
      // after DISCARD has cleared the watches.
      { ...shared, since: '2.0.0', summary: 'Drops the queued commands without running them.' },
      discard,
    ),
    local(
      'unwatch',
      1,
      { ...shared, since: '2.2.0', summary: 'Stops watching all keys.' },
      (client, _args, reply) => {
        // Inside MULTI it runs at EXEC, which needs the watches and then ends them itself.
        if (client.session.queued === null) client.session.unwatch();
        reply.ok();
      },
    ),
    watchSpec(parts),
    local(
      'exec',
      -1,
      {
        ...shared,
        acl: ['slow', 'transaction'],
        flags: ['noscript', 'loading', 'stale'],
        anytime: true,
        delegates: true,
        takesAttempt: true,
        since: '1.2.0',
        keys: { ...noKeys, guardsAt: conditionKeysIn },
        summary: 'Runs the queued commands atomically, if all conditions hold.',
        syntax: '[IFEQ key value] [IFNE key value] [NX key] [XX key]',
      },
      (client, args, reply) => exec(parts, client, args, reply),
    ),
  ];
}

function multi(client: Client, _args: Args, reply: ReplySink): void {
  const { session } = client;
  if (session.queued !== null) return reply.error('ERR MULTI calls can not be nested');
  session.queued = new QueuedCommands();
  reply.ok();
}

function discard(client: Client, _args: Args, reply: ReplySink): void {
  const { session } = client;
  if (session.queued === null) return reply.error('ERR DISCARD without MULTI');
  session.endTransaction();
  reply.ok();
}

/**
 * WATCH reads the keys' versions through the group, so that it sees the client's earlier writes.
 * begin() records the keys in the session, so that EXEC can abort if any never got a version.
 */
function watchSpec(parts: TransactionCommandParts): SessionReadSpec {
  return {
    kind: 'session-read',
    beforeWrite: true,
    name: 'watch',
    arity: -2,
    ...shared,
    keys: withKeyUses(allKeys, 'RO'),
    since: '2.2.0',
    summary: 'Makes the next EXEC fail if any of these keys changes.',
    complexity: 'O(1) for every key.',
    syntax: 'key [key ...]',
    begin(origin: Origin, args: Args): string | null {
      if (!(origin instanceof Client)) return 'ERR WATCH needs a client';
      return origin.session.askWatch(args, parts.live.queryBytesMax);
    },
    run(origin: Origin, context: ReadContext, args: Args, reply: ReplySink): void {
      assert(origin instanceof Client, 'begin() lets only clients watch');
      for (let index = 1; index < args.count; index++) {
        const key = new Uint8Array(args.view(index));
        const version = watchVersion(context, args, index);
        origin.session.watch(key, version, version === 0 ? missingKeyMark(context) : null);
        // Version 0 means that the key doesn't exist, so EXEC must fail if it is created.
        if (version === 0 && !origin.closed) parts.missingWatches.add(origin.session, key);
      }
      reply.ok();
    },
  };
}

function exec(
  parts: TransactionCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  const { session } = client;
  if (session.queued === null) {
    parts.usage.failed(execSpec);
    return reply.error('ERR EXEC without MULTI');
  }
  if (session.dirty || (session.isRedirected && args.attempt === null)) {
    // Wait for a pending WATCH, which would otherwise take effect after the abort has cleared the
    // watches.
    if (session.watchMissing && client.pending > 0) return 'drain';
    if (!session.isWorthRetrying) parts.dispatcher.skipAttempt();
    const text = 'EXECABORT Transaction discarded because of previous errors.';
    return abort(parts, client, reply, text);
  }
  if (session.execution === null) {
    if (client.pending > 0 && mustDrain(client, session.queued)) return 'drain';
    if (session.watchMissing) {
      const text = 'EXECABORT Transaction discarded because a key could not be watched.';
      return abort(parts, client, reply, text);
    }
    const error = conditionsError(args);
    if (error !== null) return refuse(parts, client, reply, error);
    const isConditional = session.watchCount > 0 || args.count > 1;
    if (!isConditional && !session.queued.someSpec(({ kind }) => kind !== 'local')) {
      parts.monitors.notify(client, execSpec, noArgs);
      parts.dispatcher.skipAttempt();
      return runHere(parts, client, session.queued, reply);
    }
    session.execution = prepare(parts, client, args, session.queued);
    if (isTooLarge(parts, client))
      return refuse(parts, client, reply, 'the transaction exceeds client-query-buffer-limit');
  }
  const { execution } = session;
  execution.args.attempt = args.attempt;
  const refusal = changedRights(parts, client, execution, args);
  if (refusal !== null) {
    parts.dispatcher.skipAttempt();
    return abort(parts, client, reply, refusal);
  }
  const reads = !session.queued.someSpec(({ kind }) => kind === 'write');
  const spec = reads ? execReadSpec : execSpec;
  if (!reads && session.watchCount > 0 && leadershipLost(parts, client, execution.args)) {
    undoExecution(client);
    session.endTransaction();
    return reply.nilArray();
  }
  const stall = parts.dispatcher.execute(client, spec, execution.args);
  if (stall !== null) return stall;
  session.endTransaction();
}

function conditionsError(args: Args): string | null {
  const keys = conditionKeysIn(args);
  if (keys === null) return 'invalid check condition syntax';
  return keys.some((key) => args.length(key) > KEY_BYTES_MAX) ? keyTooLong : null;
}

/** A transaction can outgrow the limit while it is built, because HIMPORT SET gets its fields. */
function isTooLarge({ live }: TransactionCommandParts, { session }: Client): boolean {
  return session.queuedBytes > live.queryBytesMax;
}

/** Aborts a transaction that would be refused again if it were resent. */
function refuse(
  parts: TransactionCommandParts,
  client: Client,
  reply: ReplySink,
  cause: string,
): void {
  parts.dispatcher.skipAttempt();
  abort(parts, client, reply, `EXECABORT Transaction discarded because of: ${cause}`);
}

/**
 * Returns whether another node has become the leader. Keys that were watched here are not watched
 * there, and a client that follows MOVED would send the transaction without them. So EXEC replies
 * as if a watched key had changed, and the client starts again.
 */
function leadershipLost(
  { group }: TransactionCommandParts,
  client: Client,
  execution: Args,
): boolean {
  return group.writeRefusal(execSpec, execution, client) === 'not-leader';
}

/** Ends the transaction without executing it. MONITOR shows an EXEC anyway. */
function abort(
  parts: TransactionCommandParts,
  client: Client,
  reply: ReplySink,
  error: string,
): void {
  undoExecution(client);
  client.session.endTransaction();
  parts.monitors.notify(client, execSpec, noArgs);
  parts.usage.failed(execSpec);
  reply.error(error);
}

/**
 * Returns an error if the user lost a permission while EXEC was waiting. Nothing has been executed
 * yet, so the whole transaction is refused.
 */
function changedRights(
  parts: TransactionCommandParts,
  client: Client,
  execution: Execution,
  exec: Args,
): string | null {
  const { acl } = parts;
  if (execution.usersVersion === acl.version) return null;
  execution.usersVersion = acl.version;
  for (const { spec, args } of client.session.commandsOfExec(exec)) {
    const refusal = spec.kind === 'local' ? null : acl.execRefusal(client, spec, args);
    if (refusal !== null) return refusal;
  }
  return null;
}

/**
 * Returns whether EXEC must wait for the client's pending commands, for one of three reasons. A
 * WATCH may be pending. Or a watched key didn't exist at WATCH (`missingWatches`): this node aborts
 * EXEC if it sees that key being created, and a pending read could still see that happen. Or a
 * queued local command may depend on the pending commands' effects.
 */
function mustDrain(client: Client, queued: CommandQueue): boolean {
  if (client.session.watchMissing || client.session.missingWatches.length > 0) return true;
  return queued.someSpec((spec) => spec.kind === 'local' && spec.anytime !== true);
}

/** Runs a transaction without commands of the keyspace, which needs no log and no leader. */
function runHere(
  parts: TransactionCommandParts,
  client: Client,
  queued: CommandQueue,
  reply: ReplySink,
): void {
  reply.array(queued.length);
  for (const { spec, args } of queued) {
    const refusal = parts.acl.execRefusal(client, spec, args);
    if (refusal !== null) reply.error(refusal);
    else if (spec.kind === 'local') runLocal(parts, client, spec, args, reply);
  }
  client.session.endTransaction();
}

/**
 * Builds the transaction. Whatever its PUBLISH commands send is held back until it is known to have
 * taken effect.
 */
function prepare(
  parts: TransactionCommandParts,
  client: Client,
  exec: Args,
  queued: CommandQueue,
): Execution {
  const { pubsub, acl } = parts;
  const { database: databaseBefore, protocol: protocolBefore } = client;
  const subscribes = queued.someSpec(({ name }) => name.endsWith('subscribe'));
  const restoreSubscriptions = subscribes ? pubsub.saveSubscriptions(client) : null;
  parts.missingWatches.vouchFor(client.session);
  const messages: PublishedMessage[] = [];
  const args = pubsub.withholding(messages, () => build(parts, client, exec, queued));
  const publishAll = () => {
    for (const message of messages) pubsub.publish(message);
  };
  const publish = messages.length > 0 ? publishAll : null;
  const usersVersion = acl.version;
  return { args, usersVersion, databaseBefore, protocolBefore, restoreSubscriptions, publish };
}

/**
 * Combines the queued commands into a single command. Local commands run now, and their replies are
 * embedded in it. Permission errors are embedded too, because permissions may have changed since a
 * command was queued, and AUTH may have switched the user.
 */
function build(
  parts: TransactionCommandParts,
  client: Client,
  exec: Args,
  queued: CommandQueue,
): Args {
  const { transaction } = client.session;
  for (const { args } of conditionsIn(exec))
    transaction.queue(conditionSpec, args, client.database);
  for (const block of queued.blocks) {
    if (block instanceof PackedBlock && isSentAsQueued(client, block)) {
      transaction.queueBlock(block.encoded, client.database);
    } else for (const command of block) addCommand(parts, client, command);
  }
  return transaction.build();
}

/** Returns whether addCommand() would pass on each command of the block unchanged. */
function isSentAsQueued({ session: { user } }: Client, block: PackedBlock<ClientCommand>): boolean {
  if (!block.specs.every(({ kind }) => kind === 'read' || kind === 'write')) return false;
  if (block.specs.includes(hashImportSpec)) return false;
  if (user.unrestricted) return true;
  for (const { spec, args } of block) {
    if (spec.group === 'scripting' || user.check(spec, args) !== null) return false;
  }
  return true;
}

function addCommand(
  parts: TransactionCommandParts,
  client: Client,
  { spec, args }: QueuedCommand,
): void {
  const { transaction } = client.session;
  const refusal = parts.acl.execRefusal(client, spec, args);
  if (refusal !== null) {
    transaction.queueLiteral(client.replies.capture((sink) => sink.error(refusal)));
  } else if (spec.kind === 'local') {
    transaction.queueLiteral(
      client.replies.capture((sink) => runLocal(parts, client, spec, args, sink)),
    );
  } else if (spec === hashImportSpec) {
    if (isTooLarge(parts, client)) return;
    const expanded = client.session.fieldsets.expand(args);
    client.session.queuedBytes += Math.max(0, expanded.byteLength - args.byteLength);
    transaction.queue(spec, expanded, client.database);
  } else if (spec.kind !== 'session-read') {
    const sent = withRights(parts.nodeId, client, spec, args);
    transaction.queue(sent.spec, sent.args, client.database);
  }
}

function runLocal(
  { usage }: TransactionCommandParts,
  client: Client,
  spec: LocalCommand,
  args: Args,
  reply: ReplySink,
): void {
  const begun = usage.begin(spec, args);
  void spec.run(client, args, reply);
  usage.end(client, spec, args, begun);
}
