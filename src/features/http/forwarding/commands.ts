/**
 * Runs a request's commands on the shards that own their hash slots. A pipeline is split up:
 * commands with keys go to their shards in parallel, and a command without keys waits for all
 * earlier ones.
 */
import type { Args } from '../../../resp/args.js';
import { type Reply, ReplyReader } from '../../../resp/reply.js';
import { commandOfAll, encodeCommands } from '../../../resp/words.js';
import { resolve } from '../../../server/command-checks.js';
import type { AnySpec } from '../../../server/command-table.js';
import { fullName } from '../../../statemachine/api/specs.js';
import { runTransaction } from '../ask.js';
import type { Exchange } from '../exchange.js';
import { httpLimits } from '../limits.js';
import { askShard, errorIn, failureText, isMoved, movesTooOften, nextOwner } from './answers.js';
import { forwardedCommandsPath } from './commands-route.js';
import { NoAnswer, type OtherShards } from './other-shards.js';

/** Cluster clients send these commands to every shard, so the node does that for HTTP clients. */
const forAllShards: ReadonlySet<string> = new Set([
  'flushall',
  'flushdb',
  'script|load',
  'script|flush',
  'function|load',
  'function|delete',
  'function|flush',
  'function|restore',
]);

/** A command, or the commands of a transaction. It has one reply. */
interface Unit {
  readonly commands: readonly Args[];
  /**
   * The commands' names, saved for retries. A large command's buffer is turned into its log entry
   * in place, which overwrites the name.
   */
  readonly names: readonly string[];
  readonly isTransaction: boolean;
  readonly isRead: boolean;
  readonly mayBlock?: boolean;
  /** The hash slot. It is negative if the unit has no keys, or keys in several slots. */
  readonly slot: number;
  readonly isForAll: boolean;
}

const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot";

const isError = (reply: Reply): reply is Error => reply instanceof Error;

export class RoutedCommands {
  saidStatus = false;
  /** The size in RESP of the replies that were received last. */
  replyBytes = 0;
  /** Size of the replies of other shards to the running call. */
  private collectedBytes = 0;
  private queued: { readonly command: Args; readonly resolve: (reply: Promise<Reply>) => void }[] =
    [];
  private lastBatch: Promise<unknown> = Promise.resolve();

  constructor(private readonly exchange: Exchange) {}

  async one(command: Args): Promise<Reply> {
    return (await this.pipeline([command]))[0]!;
  }

  /**
   * Runs a command and resolves with its reply, which may be an Error. Commands that are given
   * while others run form the next pipeline.
   */
  ask(command: Args): Promise<Reply> {
    if (this.exchange.shards === null) return this.exchange.caller.ask(command);
    return new Promise((resolve) => {
      if (this.queued.push({ command, resolve }) > 1) return;
      this.lastBatch = this.lastBatch.then(() => {
        const batch = this.queued.splice(0);
        const replies = this.pipeline(batch.map((each) => each.command));
        for (const [at, each] of batch.entries()) each.resolve(replies.then((all) => all[at]!));
        return Promise.allSettled([replies]);
      });
    });
  }

  /** Returns the replies of the commands, or an error if the transaction has failed as a whole. */
  async transaction(commands: readonly Args[]): Promise<Reply> {
    const { shards, caller } = this.exchange;
    if (shards === null) return runTransaction(caller, commands);
    const units = commands.map((command) => this.unitOf(shards, command));
    const slot = units.find((unit) => unit.slot >= 0)?.slot ?? -1;
    const isRead = units.every((unit) => unit.isRead);
    if (units.some((unit) => unit.slot >= 0 && unit.slot !== slot)) return new Error(crossSlot);
    if (units.some((unit) => unit.isForAll)) {
      return new Error('CROSSSLOT a transaction cannot contain a command that goes to all shards');
    }
    const names = units.flatMap((unit) => unit.names);
    const unit = { commands, names, isTransaction: true, isRead, slot, isForAll: false };
    return (await (slot < 0 ? this.here([unit]) : this.atOwners(shards, [unit])))[0]!;
  }

  async pipeline(commands: readonly Args[]): Promise<readonly Reply[]> {
    const { shards } = this.exchange;
    if (shards === null) {
      return this.here(commands.map((command) => ({ commands: [command], isTransaction: false })));
    }
    this.collectedBytes = 0;
    const units = commands.map((command) => this.unitOf(shards, command));
    const replies: Reply[] = [];
    while (replies.length < units.length) {
      const [from, first] = [replies.length, units[replies.length]!];
      let end = from + 1;
      const isAlike = (unit: Unit) => !unit.isForAll && unit.slot < 0 === first.slot < 0;
      while (!first.isForAll && end < units.length && isAlike(units[end]!)) end++;
      const part = units.slice(from, end);
      if (first.isForAll) replies.push(await this.everywhere(shards, first));
      else
        replies.push(...(await (first.slot < 0 ? this.here(part) : this.atOwners(shards, part))));
    }
    return replies;
  }

  private unitOf(shards: OtherShards, command: Args): Unit {
    const named = this.exchange.server.table.find(command);
    const isQueued = false;
    const found = named === null ? '' : resolve(named, command, isQueued);
    const spec: AnySpec | null = typeof found === 'string' ? null : found;
    return {
      commands: [command],
      names: [spec === null ? '' : command.text(0)],
      isTransaction: false,
      isRead: spec?.flags.includes('readonly') === true,
      mayBlock: spec?.flags.includes('blocking') === true,
      slot: spec === null ? -1 : shards.slotOf(spec, command),
      isForAll: spec !== null && !this.exchange.namesShard && forAllShards.has(fullName(spec)),
    };
  }

  /** Runs units on this shard. */
  private async here(units: readonly Pick<Unit, 'commands' | 'isTransaction'>[]): Promise<Reply[]> {
    const { caller } = this.exchange;
    const replies = await Promise.all(
      units.map(({ commands, isTransaction }) =>
        isTransaction ? runTransaction(caller, commands) : caller.ask(commands[0]!),
      ),
    );
    ({ saidStatus: this.saidStatus, replyBytes: this.replyBytes } = caller);
    return replies;
  }

  /** This shard goes first, so that a command that it refuses reaches no other. */
  private async everywhere(shards: OtherShards, unit: Unit): Promise<Reply> {
    const [localReply] = await this.here([unit]);
    if (isError(localReply!)) return localReply;
    const others = shards.names.filter((name) => name !== shards.own);
    const replies = await Promise.all(others.map((name) => this.there(shards, name, [unit])));
    const failures = replies.flatMap(([reply], at) =>
      isError(reply!) ? [`${others[at]} (${reply.message})`] : [],
    );
    if (failures.length === 0) return localReply!;
    return new Error(`UNCERTAIN it is done in all shards except ${failures.join(', ')}`);
  }

  private async atOwners(shards: OtherShards, units: readonly Unit[]): Promise<Reply[]> {
    const replies: Reply[] = units.map(() => null);
    let open = units.map((unit, at) => ({ unit, at, shard: shards.ownerOf(unit.slot) }));
    for (let tries = 1; open.length > 0; tries++) {
      const asked = [...new Set(open.map(({ shard }) => shard))].map(async (shard) => {
        const part = open.filter((each) => each.shard === shard);
        const some = part.map(({ unit }) => unit);
        const got = await (shard === shards.own
          ? this.here(some)
          : this.there(shards, shard, some));
        for (const [nth, { at }] of part.entries()) replies[at] = got[nth]!;
      });
      await Promise.all(asked);
      const moved = open.filter(
        ({ at, unit }) => isError(replies[at]!) && isMoved(replies[at].message, unit.slot),
      );
      const next = moved.map(async (each) => {
        const { message } = replies[each.at] as Error;
        replies[each.at] = new Error(movesTooOften);
        const shard = await nextOwner(this.exchange, shards, message, tries);
        return { at: each.at, unit: rebuilt(each.unit), shard };
      });
      open = await Promise.all(next);
      if (tries === httpLimits.forwardTriesMax) break;
    }
    return replies;
  }

  /** Runs units on another shard. A transaction is never combined with other units. */
  private async there(shards: OtherShards, shard: string, units: readonly Unit[]) {
    const { exchange } = this;
    const commands = units.flatMap((unit) => unit.commands);
    const mayBlock = units.some((unit) => unit.mayBlock);
    const token = exchange.request.headers['upstash-sync-token'];
    const query = `db=${exchange.caller.client.database}&transaction=${units[0]!.isTransaction}`;
    const replies: Reply[] = [];
    const reader: ReplyReader = new ReplyReader((reply) => {
      this.saidStatus = reader.isStatus(reply);
      replies.push(reply);
    });
    try {
      const answer = await askShard(exchange, shards, shard, {
        method: 'POST',
        url: `${forwardedCommandsPath}?${query}`,
        headers: token === undefined ? {} : { 'upstash-sync-token': String(token) },
        body: encodeCommands(commands.map(wordsOf)),
        isRouted: true,
        mayBlock,
      });
      if (answer.status !== 200) {
        const error = new Error(await errorIn(answer, shard));
        return units.map(() => error);
      }
      this.replyBytes = Number(answer.headers['content-length']);
      for await (const piece of answer.body) {
        await this.collect(piece.length);
        reader.take(piece);
      }
      return replies;
    } catch (error) {
      // After this failure, the other shard gets no receipt, so it puts back any elements that
      // commands such as BLPOP popped. Drop the replies that did arrive, so that those elements
      // aren't delivered twice.
      if (mayBlock) replies.length = 0;
      const rest = units.slice(replies.length);
      return [...replies, ...rest.map(({ isRead }) => new Error(failureText(error, isRead)))];
    }
  }

  /**
   * Reserves memory for `bytes` more bytes of other shards' replies. It waits until that memory is
   * available.
   */
  private async collect(bytes: number): Promise<void> {
    const { caller } = this.exchange;
    this.collectedBytes += bytes;
    const total = this.collectedBytes + caller.replyBytes;
    if (total > httpLimits.httpRepliesBytesMax) {
      throw new NoAnswer(`the answers are over ${httpLimits.httpRepliesBytesMax} bytes`, {
        mayHaveRun: true,
      });
    }
    await new Promise<void>((resolve) => {
      if (caller.client.closed || caller.memory.reserveReplies(total, total, resolve)) resolve();
    });
  }
}

/** Restores the command names from `unit.names`. */
function rebuilt(unit: Unit): Unit {
  const commands = unit.commands.map((command, at) =>
    commandOfAll([unit.names[at] || command.view(0), ...wordsOf(command).slice(1)]),
  );
  return { ...unit, commands };
}

function wordsOf(command: Args): Uint8Array[] {
  return Array.from({ length: command.count }, (_, at) => command.view(at));
}
