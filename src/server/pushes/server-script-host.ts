/**
 * Connects scripts to the parts of this node that are outside the replicated state. Every node runs
 * a logged script, so each delivers the script's published messages only to its own clients. Only
 * the leader passes them to other shards, writes the script's log messages, and shows its commands
 * in MONITOR.
 */

import type { Group } from '../../group/group.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type {
  Rights,
  ScriptCall,
  ScriptHost,
  ScriptMessage,
} from '../../statemachine/api/scripts.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Acl } from '../acl/acl.js';
import { rightsOf, senderIn } from '../acl/script-rights.js';
import type { CommandTable } from '../command-table.js';
import type { ServerStats } from '../metrics/stats.js';
import type { HeldPublishers } from './held-publishers.js';
import type { Monitors } from './monitors.js';
import type { PeerMessages } from './peer-messages.js';
import type { PubSub } from './pubsub.js';
import { ScriptOrder, type ScriptOrderParts } from './script-order.js';

interface Outside extends ScriptOrderParts {
  readonly acl: Acl;
  readonly clock: Clock;
  readonly group: Group;
  readonly monitors: Monitors;
  readonly peerMessages: PeerMessages;
  readonly publishers: HeldPublishers;
  readonly pubsub: PubSub;
  readonly stats: ServerStats;
  readonly table: CommandTable;
}

export class ServerScriptHost implements ScriptHost {
  private waiting: ScriptMessage[] = [];
  private readonly order: ScriptOrder;

  constructor(
    private readonly server: Outside,
    private readonly log: (level: number, text: string) => void,
  ) {
    this.order = new ScriptOrder(server);
    server.publishers.scriptOrder = this.order;
  }

  rightsOf(stored: string, isApplied: boolean, level: number): Rights {
    const { acl, table } = this.server;
    const sender = senderIn(stored);
    return rightsOf(sender, level, acl.commands, table, (denial, spec, args) =>
      acl.scriptDenied(sender, denial, spec, args, !isApplied),
    );
  }

  get isWatched(): boolean {
    return this.server.monitors.any;
  }

  /** Only the node that has the script's client tells its observer. */
  called(name: string, args: Args, database: number, isApplied: boolean, by: ScriptCall): void {
    const { group, monitors, table } = this.server;
    const spec = table.named(name);
    if (spec === null) return;
    const origin = isApplied ? group.hooks.applyingOrigin : null;
    if (!isApplied || origin !== null) monitors.observer?.inScript(origin, by, spec, args);
    if (!isApplied || group.isLeader) monitors.notifyOfScript(database, spec, args);
  }

  /** The script's client may cache what the script has read. */
  read(spec: SpecBase, args: Args): void {
    const { readTracker, applyingOrigin } = this.server.group.hooks;
    (readTracker ?? applyingOrigin?.tracker)?.read(spec, args);
  }

  /** Like other errors, one that a script caught is only counted by the client's node. */
  caught(text: string, isApplied: boolean): void {
    const { group, stats } = this.server;
    if (!isApplied || group.hooks.applyingOrigin !== null) stats.noteCaughtError(text);
  }

  /** Sends messages at the end of the event loop iteration, so that none ends up inside a reply. */
  published(message: ScriptMessage): void {
    this.order.published(message);
    if (this.waiting.push(message) === 1) this.server.clock.endOfIteration(this.deliver);
  }

  private readonly deliver = () => {
    const { pubsub, peerMessages, group } = this.server;
    const messages = this.waiting;
    this.waiting = [];
    for (const { kind, channel, payload } of messages) {
      const message = { kind, channel, payload: Buffer.from(payload, 'latin1') };
      peerMessages.deliverAfterQueued(message);
      if (kind === 'channel' && group.isLeader) pubsub.toOtherShards?.(message);
    }
    this.order.delivered();
  };

  logged(level: number, text: string, isApplied: boolean): void {
    if (isApplied && !this.server.group.isLeader) return;
    this.log(level, Buffer.from(text, 'latin1').toString());
  }
}
