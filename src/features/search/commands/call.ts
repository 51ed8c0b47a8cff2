/**
 * The common path of all FT.* commands. Each one first waits like an ordinary read, so that it sees
 * fresh data. It then runs asynchronously, checks permissions, and writes a single reply.
 */

import type { Refusal, SessionReadSpec } from '../../../group/group.js';
import { seenBy } from '../../../group/nodes.js';
import type { Origin } from '../../../group/origin.js';
import { noAuth, refusalText } from '../../../group/refusals.js';
import type { Args } from '../../../resp/args.js';
import { ReplyBuffer } from '../../../resp/reply-buffer.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { commandOf } from '../../../resp/words.js';
import type { Client } from '../../../server/clients/client.js';
import { type LocalSpec, local } from '../../../server/local-spec.js';
import type { Server } from '../../../server/server.js';
import { slotOfIndex } from '../../../statemachine/api/entries.js';
import { refusalOfSlot, slotOfPrefix } from '../../../statemachine/api/shards.js';
import type { Indexes, NamedIndex } from '../index/indexes.js';
import { searchLimits } from '../limits.js';
import { SearchError, shown } from '../search-error.js';
import type { Definition } from '../syntax/definition.js';

export interface CommandParts
  extends Pick<Server, 'group' | 'sharedSettings' | 'clock' | 'dispatcher'> {
  readonly indexes: Indexes;
}

export type Answer = (reply: ReplySink) => void;

export interface SearchCommand {
  readonly name: string;
  readonly arity: number;
  readonly access: 'read' | 'write';
  /** The argument position of the index name. The default is 1. */
  readonly nameAt?: number;
  readonly syntax: string;
  readonly summary: string;
  run(call: Call): Answer | Promise<Answer>;
}

/** Placeholder arguments, for APIs that require some but don't use them here. */
export const noArguments = commandOf('ft');

export class Call {
  /** The index name. `words` holds the remaining arguments. */
  readonly name: string;
  readonly words: readonly string[];
  /** The size of the whole command. */
  readonly bytes: number;

  constructor(
    readonly parts: CommandParts,
    readonly client: Client,
    private readonly spec: LocalSpec,
    args: Args,
    nameAt = 1,
  ) {
    const all = Array.from({ length: args.count }, (_, at) => args.text(at));
    this.name = all.splice(nameAt, 1)[0] ?? '';
    this.words = all.slice(1);
    this.bytes = args.byteLength;
  }

  may(use: 'read' | 'write', { prefixes }: Definition): boolean {
    return prefixes.every((prefix) => this.client.user.mayUsePrefix(this.spec, prefix, use));
  }

  /** Throws unless the user has access. The error omits the prefix, to avoid leaking key names. */
  checkRights(use: 'read' | 'write', definition: Definition): void {
    if (this.may(use, definition)) return;
    const user = shown(this.client.user.name);
    throw new SearchError(`NOPERM User ${user} may not ${use} all keys that the index can contain`);
  }

  /** In a sharded cluster, throws unless this shard owns the index and all of its keys. */
  checkShard(definition?: Definition): void {
    const { shard } = this.parts.group.keyspace().slots;
    if (shard === null) return;
    const refusal = refusalOfSlot(shard, slotOfIndex(this.name));
    if (refusal !== null) throw new SearchError(refusal);
    if (definition === undefined || isInOneSlot(this.name, definition)) return;
    throw new SearchError(
      'ERR with shards, the prefixes of an index need one hash tag, which is its name or part of ' +
        'it, as in FT.CREATE docs PREFIX 1 {docs}:',
    );
  }

  /** Returns the index. Throws if it doesn't exist, or if the user may not read its keys. */
  open(errorIfMissing: string): NamedIndex {
    this.checkShard();
    const named = this.parts.indexes.find(this.name);
    if (named === null) throw new SearchError(errorIfMissing);
    this.checkRights('read', named.index.definition);
    return named;
  }

  refusalText(refusal: Refusal): string {
    return refusalText(refusal, seenBy(this.client, this.parts.group), this.spec, noArguments);
  }
}

/**
 * Sends a no-op read on the client's behalf, so that leases and local reads work as they do for
 * DBSIZE. Once that read completes, this node's state is fresh enough for the reply.
 */
class ReadBarrier implements Origin {
  pending = 0;
  lastWrite: number;
  seenIndex: number;
  readonly stale: boolean;
  // The read has no keys and no result, so the RESP version, CLIENT TRACKING and the database don't
  // matter.
  readonly protocol = 2;
  readonly tracker = null;
  readonly database = 0;
  /**
   * The web console's reads are left out of the metrics. The command has already been counted, so
   * this extra read poses as one of them.
   */
  readonly isOfConsole = true;
  readonly noTouch = true;
  /** It stays empty unless the read fails. */
  readonly reply = new ReplyBuffer();
  answered = () => {};

  constructor(private readonly client: Client) {
    this.lastWrite = client.lastWrite;
    this.seenIndex = client.seenIndex;
    this.stale = client.session.readOnly;
  }

  /** A provisional login may have been revoked while the read was waiting. */
  denied(): string | null {
    return this.client.isAuthenticated ? null : noAuth;
  }

  async passed(): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.pending === 0) resolve();
      else this.answered = resolve;
    });
    const failure = this.reply.take();
    if (failure !== null) throw new SearchError(failure.toString('latin1', 1).trimEnd());
  }
}

export function specOf(parts: CommandParts, command: SearchCommand): LocalSpec {
  const { name, arity, access, syntax, summary } = command;
  const described = {
    syntax,
    summary,
    complexity: 'O(N)',
    group: 'search',
    allowsProvisional: () => access === 'read',
    acl: [access, 'search'],
    flags: [access === 'read' ? 'readonly' : 'write', 'noscript', 'no_multi'],
  } as const;
  const spec: LocalSpec = local(name, arity, described, (client, args, reply) => {
    const { searchArgumentsMax: count, searchCommandBytesMax: bytes } = searchLimits;
    if (args.count > count || args.byteLength > bytes) {
      return reply.error(`ERR a command of search has at most ${count} arguments, ${bytes} bytes`);
    }
    const call = new Call(parts, client, spec, args, command.nameAt);
    const barrier = new ReadBarrier(client);
    const refusal = parts.group.read(barrier, read, noArguments);
    if (refusal === null) {
      client.parkedUntilMs = 0;
      return answer(command, call, barrier);
    }
    if (parts.dispatcher.mayWait(client, refusal)) return 'wait';
    return reply.error(call.refusalText(refusal));
  });
  const read: SessionReadSpec = {
    ...spec,
    ...(access === 'write' && { isAlwaysConfirmed: true }),
    kind: 'session-read',
    run() {},
  };
  return spec;
}

async function answer(command: SearchCommand, call: Call, barrier: ReadBarrier): Promise<void> {
  try {
    await barrier.passed();
    const write = await command.run(call);
    write(call.client.reply);
  } catch (error) {
    if (!(error instanceof SearchError)) throw error;
    call.client.reply.error(error.message);
  }
}

/** Returns true if all of an index's keys share its name's hash slot, as sharding requires. */
export function isInOneSlot(name: string, { prefixes }: Definition): boolean {
  return prefixes.every((prefix) => slotOfPrefix(prefix) === slotOfIndex(name));
}
