/**
 * Makes sure that an element popped for one of this node's clients is either delivered or put back.
 * The element stays in a table in the replicated state until this node logs a SETTLE, which says
 * that the reply was sent or that the element must return to its key.
 */

import type { Group } from '../../group/group.js';
import { LogWriter } from '../../group/log-writer.js';
import type { Clock } from '../../ports.js';
import type { Word } from '../../resp/words.js';
import type { Client } from '../../server/clients/client.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import type { DatabaseEvent, KeyListener } from '../../statemachine/api/keys.js';
import { type Handed, nodeOfProcess, settleSpec } from '../../statemachine/api/waiting.js';
import { waitingLimits } from './limits.js';

export interface SettlementParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly settings: SettingsAccess;
}

/** Interval at which a node checks whether a reply has left. */
const sentPauseMs = 5;

/** Returns what SETTLE does with elements that their clients did not get. */
export function lostOutcome(settings: SettingsAccess): 'done' | 'return' {
  return settings.redisValue('lost-pops') === 'drop' ? 'done' : 'return';
}

export class Settlement implements KeyListener {
  private readonly writer: LogWriter;
  /**
   * The state of each wait whose elements haven't been settled in the log yet, by wait number.
   * `reply` means that the reply is being sent. `done` (delivered) and `return` (to be put back)
   * are outcomes that still have to be logged, and `logging` means that the SETTLE is in flight.
   */
  private readonly unsettled = new Map<number, 'reply' | 'done' | 'return' | 'logging'>();
  /** Elements that were already settled as sent, but whose replies were then lost. */
  private readonly restored: Handed[] = [];
  private isLogging = false;
  /**
   * The last elements sent to each client that may not have read them yet. `commands` is the
   * client's command count at the time of that reply.
   */
  private readonly unread = new Map<Client, Handed & { readonly commands: number }>();
  private unreadBytes = 0;
  /** The current command's flushes and swaps. They're deferred, because a script may roll back. */
  private readonly moved: (readonly [DatabaseEvent, number, number])[] = [];
  /** The length of `moved` at each savepoint, by nesting depth. */
  private readonly undoableFrom: number[] = [];
  /** Earlier processes of this node whose elements are being returned. */
  private readonly takenBack = new Set<string>();

  /** `owner` is the name of this process in the state. */
  constructor(
    private readonly parts: SettlementParts,
    private readonly owner: string,
  ) {
    this.writer = new LogWriter(parts.group, parts.clock);
  }

  /** Returns true if this wait was given elements whose outcome is not in the log yet. */
  has(wait: number): boolean {
    return this.unsettled.has(wait);
  }

  /** True if the log lacks the outcome of some elements. */
  get isOpen(): boolean {
    return this.isLogging || this.unsettled.size > 0 || this.restored.length > 0;
  }

  /** The wait was given elements, and its client is about to get the reply. */
  open(wait: number): void {
    this.unsettled.set(wait, 'reply');
  }

  /** The leader has taken the elements of this wait back. */
  drop(wait: number): void {
    this.unsettled.delete(wait);
  }

  /** The reply with these elements is in the output of the client. */
  replied(client: Client, wait: number): void {
    const { clock, group } = this.parts;
    const handed = group.state.handedOut.find(this.owner, wait);
    if (handed !== null) this.keep(client, handed);
    const { commands } = client;
    const settle = (isSent: boolean) => {
      this.settle(isSent && !this.isLost(client, commands) ? 'done' : 'return', wait);
      const hasLeft = client.buffers.unreadBytes === 0 && this.unread.get(client)?.wait === wait;
      if (hasLeft && !this.returnsOnReset) this.release(client);
    };
    const check = () => {
      const isSending = !client.closed && client.buffers.waitingBytes > 0;
      // Earlier replies are still queued, and the client may be slow to read them.
      if (isSending) clock.after(sentPauseMs, check);
      else client.whenSent(settle);
    };
    // Check right after the write, so that losing a later reply isn't mistaken for losing this one.
    clock.endOfIteration(() => clock.nextIteration(check), 'clients');
  }

  settle(how: 'done' | 'return', wait: number): void {
    this.unsettled.set(wait, how);
    this.logSoon();
  }

  forget(client: Client): void {
    const kept = this.release(client);
    if (kept === null || client.commands !== kept.commands) return;
    if (!this.isLost(client, kept.commands)) return;
    const how = this.unsettled.get(kept.wait);
    if (how === 'done') this.settle('return', kept.wait);
    else if (how === undefined || how === 'logging') {
      this.restored.push(kept);
      this.logSoon();
    }
  }

  /** Call it regularly. */
  tick(): void {
    if (this.hasUnlogged) this.logSoon();
    const node = nodeOfProcess(this.owner);
    for (const { owner } of this.parts.group.state.handedOut.all) {
      if (owner !== this.owner && nodeOfProcess(owner) === node) void this.takeBack(owner);
    }
  }

  /**
   * Returns true if the client didn't get the reply. The kernel resets the connection of a process
   * that is killed with unread data. But some clients and proxies end every connection with a
   * reset, so that only counts with `lost-pops return-on-reset`. `commands` is the client's command
   * count at the time of the reply. If it has sent another since, it must have read the reply.
   */
  private isLost(client: Client, commands: number): boolean {
    if (client.hasLostReplies) return true;
    return client.hasFailed && this.returnsOnReset && client.commands === commands;
  }

  private get returnsOnReset(): boolean {
    return this.parts.settings.redisValue('lost-pops') === 'return-on-reset';
  }

  // Log

  private logSoon(): void {
    if (this.isLogging) return;
    this.isLogging = true;
    this.parts.clock.endOfIteration(() => {
      void this.logSettled().then((isDone) => {
        this.isLogging = false;
        // After a failure, the next tick tries again.
        if (isDone && this.hasUnlogged) this.logSoon();
      });
    });
  }

  private get hasUnlogged(): boolean {
    const isUnlogged = (how: string) => how === 'done' || how === 'return';
    return this.restored.length > 0 || [...this.unsettled.values()].some(isUnlogged);
  }

  /** Logs all known outcomes. Returns false if some couldn't be logged. */
  private async logSettled(): Promise<boolean> {
    let isDone = true;
    for (const how of ['done', 'return'] as const) {
      const waits = [...this.unsettled].filter((each) => each[1] === how).map(([wait]) => wait);
      if (waits.length === 0) continue;
      for (const wait of waits) this.unsettled.set(wait, 'logging');
      const isLogged = await this.log(how, this.owner, ...waits.map(String));
      isDone &&= isLogged;
      for (const wait of waits) {
        if (isLogged) this.unsettled.delete(wait);
        else this.unsettled.set(wait, how);
      }
    }
    for (const handed of this.restored.splice(0)) {
      if (lostOutcome(this.parts.settings) === 'done') continue;
      const { owner, wait, database, undo, due, answer } = handed;
      const words = [owner, String(wait), String(database), undo!, String(due)];
      // `restore` adds the element to the table again, so that a later `return` can put it back.
      const isLogged = await this.log('restore', ...words, Buffer.from(answer, 'latin1'));
      if (isLogged) this.unsettled.set(wait, 'return');
      else {
        this.restored.push(handed);
        isDone = false;
      }
    }
    return isDone;
  }

  /** Puts back all elements that an earlier process of this node has left unsettled. */
  private async takeBack(owner: string): Promise<void> {
    if (this.takenBack.has(owner)) return;
    this.takenBack.add(owner);
    await this.log('return', owner);
    this.takenBack.delete(owner);
  }

  private async log(how: 'done' | 'return' | 'restore', ...words: Word[]): Promise<boolean> {
    const logged = how === 'return' ? lostOutcome(this.parts.settings) : how;
    const outcome = await this.writer.write(settleSpec, [logged, ...words]);
    return 'reply' in outcome && !(outcome.reply instanceof Error);
  }

  // Elements that may return after they were settled

  /** Keeps an element as long as its reply may still turn out to be lost. */
  private keep(client: Client, handed: Handed): void {
    this.release(client);
    const room = waitingLimits.unreadElementsBytesMax - handed.answer.length;
    if (handed.undo === null || room < 0) return;
    // The oldest replies are the most likely ones to have been read.
    for (const other of this.unread.keys()) {
      if (this.unreadBytes <= room) break;
      this.release(other);
    }
    this.unreadBytes += handed.answer.length;
    this.unread.set(client, { ...handed, commands: client.commands });
  }

  private release(client: Client) {
    const kept = this.unread.get(client);
    if (kept === undefined) return null;
    this.unread.delete(client);
    this.unreadBytes -= kept.answer.length;
    return kept;
  }

  // KeyListener

  databases(...moved: readonly [DatabaseEvent, number, number]): void {
    this.moved.push(moved);
  }

  undoable(depth: number): void {
    this.undoableFrom[depth] = this.moved.length;
  }

  undone(depth: number): void {
    this.moved.length = this.undoableFrom[depth]!;
  }

  settled(): void {
    for (const moved of this.moved.splice(0)) this.follow(...moved);
  }

  /** Applies a flush or a swap to the elements that may still be put back. */
  private follow(event: DatabaseEvent, one: number, other: number): void {
    for (const [client, kept] of this.unread) {
      const { database } = kept;
      if (event === 'flushall' || (event === 'flushdb' && database === one)) this.release(client);
      else if (event === 'swapdb' && (database === one || database === other)) {
        this.unread.set(client, { ...kept, database: database === one ? other : one });
      }
    }
  }
}
