/**
 * The leader's side of write forwarding (sent-batches.ts). It copies followers' batches into the
 * log, and each follower replies to its own clients. A follower's messages are only logged in
 * order, and only in the term that they were sent for. The follower relies on both rules to tell
 * when a batch has had no effect.
 */
import type { ByteReader } from '../../codec/byte-cursor.js';
import { type BatchHead, encodeBatchRefusal, readBatchHead } from '../../codec/forwarding.js';
import type { Refusal } from '../../group/group.js';
import type { GroupView } from '../../group/nodes.js';
import { fullDiskBatchError, refusalText, usersChanging } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import { findSpec, specByOpcode } from '../../statemachine/api/commands.js';
import { PayloadReader } from '../../statemachine/api/entries.js';
import {
  isAlwaysQuick,
  type KeyspaceSpec,
  mayTakeLong,
  noKeys,
} from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import { ForwardedBacklog } from './forwarded-backlog.js';
import { HeldMessages } from './held-messages.js';
import type { Proposer } from './proposer.js';
import type { WritePath } from './write-path.js';

export interface ReceivedBatchesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly consensus: Consensus;
  readonly proposer: Pick<Proposer, 'writeReceived' | 'proposeFormingBatch'>;
  readonly group: GroupView;
  readonly writes: Pick<WritePath, 'isNewestLevel' | 'raiseLevel' | 'spaceAdmission'>;
  readonly level: Pick<ClusterLevel, 'writeRefusal'>;
  readonly state: Pick<AppliedState, 'machine'>;
  readonly users: Pick<CurrentUsers, 'mark'>;
  readonly isHeld: () => boolean;
  /** Returns how much of one follower's commands may be committed, but not applied here. */
  readonly backlogBytesMax: () => number;
  /** Returns WritePath.batchRefusal. */
  readonly refusal: () => Refusal | null;
  readonly send: (to: NodeId, payload: Uint8Array) => boolean;
}

const overloadedText = 'TRYAGAIN the leader is overloaded; the command was not executed';

export class ReceivedBatches {
  private readonly held: HeldMessages;
  private readonly backlog: ForwardedBacklog;
  /** The header of each follower's newest message. */
  private readonly newest = new Map<NodeId, BatchHead>();
  private readonly reader = new PayloadReader();

  constructor(private readonly options: ReceivedBatchesOptions) {
    const { clock, consensus, backlogBytesMax } = options;
    this.backlog = new ForwardedBacklog({ log: () => consensus.core, bytesMax: backlogBytesMax });
    this.held = new HeldMessages({
      clock,
      isHeld: (from) => options.isHeld() || (consensus.isLeader && this.backlog.isFull(from)),
      execute: (from, reader) => this.execute(from, reader),
    });
  }

  get isIdle(): boolean {
    return this.held.isEmpty;
  }

  /** @throws TgError PROTOCOL or CORRUPT when the message is damaged. */
  received(from: NodeId, reader: ByteReader): void {
    this.held.received(from, reader);
  }

  /** Call it regularly. */
  resume(): void {
    this.held.resume();
  }

  peerDown(peer: NodeId): void {
    this.held.peerDown(peer);
  }

  private execute(from: NodeId, reader: ByteReader): void {
    const { consensus, proposer } = this.options;
    const head = readBatchHead(reader);
    const newest = this.newest.get(from);
    // Drop a message that arrives after a later one, because the follower will consider it lost.
    if (newest?.sender === head.sender && head.message <= newest.message) return;
    this.newest.set(from, head);
    const refuse = (error: string | null) => this.refuse(from, head, error);
    const isInTerm = () => consensus.isLeader && consensus.core!.term === head.term;
    if (reader.remaining >= limits.takenBytesMin) proposer.proposeFormingBatch();
    if (!isInTerm()) return refuse(null);
    const refusal = this.options.refusal();
    if (refusal !== null) return refuse(this.textOf(refusal));
    const bytes = reader.rest();
    if (bytes.length > 0 && head.usersMark !== this.options.users.mark)
      return refuse(usersChanging);
    if (bytes.length > 0 && this.backlog.isFull(from)) return refuse(overloadedText);
    const { error, ...examined } = this.examine(bytes);
    if (error !== null) return refuse(error);
    const { sender, message } = head;
    const { length } = bytes;
    const logged = (index: LogIndex) => {
      this.backlog.add(from, index, length);
      consensus.driver!.act((core) => core.awaitedBy(from, index));
    };
    const refused = () => refuse(isInTerm() ? overloadedText : null);
    proposer.writeReceived({ sender, message, ...examined, logged, refused }, bytes);
  }

  /**
   * Counts a batch's commands, and only decodes them where necessary. Commands that may be slow are
   * decoded because the leader must warn its followers before it applies them. During an upgrade,
   * all are decoded to check the level that they need, and on a nearly full disk to check that they
   * fit.
   */
  private examine(bytes: Uint8Array) {
    const { state, writes } = this.options;
    const isUpgrading = !writes.isNewestLevel;
    const isShortOfSpace = !writes.spaceAdmission.fits(bytes.length);
    const examined = { count: 0, mayTakeLong: false, error: null as string | null };
    // The result is null for an unknown opcode. `count` excludes the command's name, which
    // isAlwaysQuick() counts as an argument.
    const wants = (opcode: number, count: number) => {
      const spec = findSpec(opcode);
      if (spec === undefined) return null;
      return isUpgrading || isShortOfSpace || !isAlwaysQuick(spec, count + 1);
    };
    examined.count = this.reader.countCommands(bytes, wants, (opcode, args) => {
      const spec = specByOpcode(opcode);
      examined.mayTakeLong ||= mayTakeLong(spec, args, state.machine.scripts);
      if (isShortOfSpace) examined.error ??= this.spaceError(spec, args);
      if (isUpgrading) examined.error ??= this.raiseLevel(spec, args);
    });
    return examined;
  }

  /**
   * Followers check the space themselves, unless they run an older release or have yet to hear of
   * it. The batch's other commands get the same error, so it must be one that lets them retry.
   */
  private spaceError(spec: KeyspaceSpec, args: Args): string | null {
    const refusal = this.options.writes.spaceAdmission.forwardedWrite(spec, args);
    if (refusal === null) return null;
    return refusal === 'full-disk' ? fullDiskBatchError : overloadedText;
  }

  /** Logs the level that the command needs. Returns the error if that is not possible. */
  private raiseLevel(spec: KeyspaceSpec, args: Args): string | null {
    const { group, writes, level } = this.options;
    const refusal = level.writeRefusal(spec, args);
    if (refusal !== null) return refusalText(refusal, group, spec, args);
    return writes.raiseLevel(spec, args) ? null : overloadedText;
  }

  /** Words a refusal for a follower's clients, so that it doesn't seem to describe their node. */
  private textOf(refusal: Refusal): string {
    if (refusal === 'overloaded') return overloadedText;
    const cause = refusal === 'loading' ? 'new-leader' : refusal;
    return refusalText(cause, this.options.group, { keys: noKeys }, new Args());
  }

  private refuse(to: NodeId, { sender, message }: BatchHead, error: string | null): void {
    this.options.send(to, encodeBatchRefusal({ sender, message, error }));
  }
}
