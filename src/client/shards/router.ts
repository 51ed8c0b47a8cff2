/**
 * Sends each operation to its shard's pipeline. A write has a sequence number in that shard's
 * session, which keeps a retry from being executed twice. So the write stays there until the shard
 * replies. Only a MOVED reply lets it go to another shard, where it gets a new number.
 */

import { monotonicMs } from '../clock.js';
import { shardsIn } from '../connect/cluster-map.js';
import type { CommandPipeline, Redirect } from '../connect/command-pipeline.js';
import type { Operation } from '../connect/operation.js';
import { shownName, UncertainError } from '../connect/outcome.js';
import type { Command } from '../driver/driver.js';
import { clearInterval, setInterval, setTimeout, type Timer } from '../timers.js';
import { bounded, pause, timedOut } from '../waiting.js';
import { forAllShards } from './all-shards.js';
import { firstKeyIn } from './command-keys.js';
import { slotOf } from './hash-slots.js';
import type { ShardDirectory } from './shard-directory.js';
import { listShards, ShardPipelines, type ShardPipelinesParts } from './shard-pipelines.js';
import { SlotLanes } from './slot-lanes.js';

const checkEveryMs = 250;
/** The shard list is refreshed after this many checks, or at every check while a shard is down. */
const checksPerRefresh = 20;
/** How long a node has to reply with the list of shards. */
const answerMs = 1000;
/** The delay between retries while two shards redirect to each other. */
const retryMs = 20;

type Run = (command: Command, to: CommandPipeline | null) => Promise<unknown>;

export class Router {
  readonly pipelines: ShardPipelines;
  readonly directory: ShardDirectory;
  /** Null until shards are found. A cluster without them needs no slots. */
  private lanes: SlotLanes | null = null;
  /** Slot owners learned from MOVED replies since the directory reached `version`. */
  private readonly moved = new Map<number, string>();
  private version = 0;
  /** The number of operations submitted so far, which gives each its `sequence`. */
  private count = 0;
  /** The number of commands that wait for the list of shards. */
  private lookups = 0;
  private endedBy: Error | null = null;
  /** The pipelines that are finding out where a redirect to an unknown node leads. */
  private readonly identifying = new Set<CommandPipeline>();
  private checker: Timer | undefined;

  constructor(private readonly parts: ShardPipelinesParts) {
    this.pipelines = new ShardPipelines({ ...parts, redirect: (each) => this.redirect(each) });
    this.directory = this.pipelines.directory;
    this.directory.listeners.add(() => this.follow());
  }

  /** `to` is the pipeline for an operation that must run at a certain shard. */
  submit(operation: Operation, to: CommandPipeline | null): void {
    if (this.endedBy !== null) return operation.fail(this.endedBy);
    operation.sequence = ++this.count;
    const key = this.lanes === null || to !== null ? null : firstKeyIn(operation.commands);
    if (key === null) (to ?? this.pipelines.any).submit(operation);
    else this.lanes!.submit(operation, slotOf(key));
  }

  /** Calls `run` once, or for each shard if the command concerns all of them. */
  spread(command: Command, run: Run): Promise<unknown> {
    const { directory, pipelines } = this;
    const runAtAll = directory.isSharded || !directory.wasAnswered ? forAllShards(command) : null;
    if (runAtAll === null) return run(command, null);
    if (!directory.isSharded) return this.spreadLater(command, run);
    const senders = () =>
      directory.shards.map(
        ({ id }) =>
          (each: Command) =>
            run(each, pipelines.of(id)),
      );
    // A SCAN only refreshes the shard list for its first page.
    if (/^scan$/i.test(String(command[0])) && String(command[1]) !== '0') {
      return runAtAll(senders());
    }
    // Refresh the list first, in case a shard was added that no reply has mentioned yet.
    this.lookups++;
    return directory.refresh().then(() => {
      this.lookups--;
      return directory.isSharded ? runAtAll(senders()) : run(command, null);
    });
  }

  /**
   * Runs a cluster-wide command when it isn't known yet whether there are shards, because the node
   * was loading. Once the node has executed the command it can list the shards, and the command
   * then runs on the others.
   */
  private async spreadLater(command: Command, run: Run): Promise<unknown> {
    const { directory } = this;
    const { defaultPipeline } = this.pipelines;
    this.lookups++;
    try {
      const reply = await run(command, null);
      await directory.known();
      if (!directory.wasAnswered) {
        const reason = 'a node executed it, but did not report whether there are other shards';
        throw new UncertainError(String(command[0]).toLowerCase(), reason, null);
      }
      if (!directory.isSharded) return reply;
      return await this.spread(command, (each, to) =>
        to === defaultPipeline && each === command ? Promise.resolve(reply) : run(each, to),
      );
    } finally {
      this.lookups--;
    }
  }

  withdraw(operation: Operation, reason: Error): void {
    if (this.waiting.includes(operation)) operation.fail(reason);
    else for (const pipeline of this.pipelines.all) pipeline.withdraw(operation, reason);
  }

  async settled(): Promise<void> {
    for (const pipeline of this.pipelines.all) pipeline.limitRecovery();
    const isBusy = () => [...this.pipelines.all].some(({ isIdle }) => !isIdle);
    while (isBusy() || this.waiting.length + this.lookups > 0) await pause(retryMs);
  }

  destroy(reason: Error): void {
    this.endedBy = reason;
    clearInterval(this.checker);
    this.directory.listeners.clear();
    for (const operation of this.waiting) operation.fail(reason);
    this.pipelines.destroy(reason);
  }

  private get waiting(): readonly Operation[] {
    return this.lanes?.waiting ?? [];
  }

  private readonly pipelineFor = (slot: number): CommandPipeline =>
    this.pipelines.of(this.moved.get(slot) ?? this.directory.ownerOf(slot));

  /** Applies a new shard list, and reroutes unsent operations whose slots have moved. */
  private follow(): void {
    this.lanes ??= this.beginLanes();
    if (this.version === this.directory.version) return;
    this.version = this.directory.version;
    this.moved.clear();
    // Reroute now instead of waiting for MOVED, which a shard that is gone would never send.
    for (const pipeline of this.pipelines.all) {
      const isForeign = ({ lane }: Operation) =>
        lane !== null && this.pipelineFor(lane.slot) !== pipeline;
      for (const each of pipeline.takeUnsent(isForeign)) this.lanes.takeBack(each, each.lane!.slot);
    }
  }

  /** Creates the lanes, and registers the operations that were submitted before then. */
  private beginLanes(): SlotLanes {
    const lanes = new SlotLanes(this.pipelineFor, (operation) =>
      this.failUnsent(operation, 'a later write overtook it while its slot was migrating'),
    );
    const { defaultPipeline } = this.pipelines;
    for (const operation of defaultPipeline.operations) {
      const key = firstKeyIn(operation.commands);
      if (key !== null) lanes.track(operation, slotOf(key), defaultPipeline);
    }
    let checks = 0;
    this.checker = setInterval(() => this.check(++checks), checkEveryMs).unref();
    return lanes;
  }

  private check(nth: number): void {
    const nowMs = monotonicMs();
    for (const operation of this.waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs)) {
      this.failUnsent(operation, 'no answer in time');
    }
    const isDown = [...this.pipelines.all].some(({ route }) => route.connection === null);
    const isDue = isDown || nth % checksPerRefresh === 0;
    if (isDue && this.directory.isSharded) void this.directory.refresh();
  }

  private failUnsent(operation: Operation, why: string): void {
    const text = `${shownName(operation.kind.name)} was not executed: ${why}`;
    operation.fail(this.parts.timeoutError(text));
  }

  /** Handles MOVED. */
  private redirect(redirect: Redirect): 'taken' | 'leader' | 'again' {
    const { operation, pipeline, slot, address } = redirect;
    const { map } = pipeline.route;
    const owner = this.directory.shardAt(address);
    if (owner === undefined ? map.has(address) : owner.id === map.shard) return 'leader';
    if (owner === undefined) {
      if (!this.identifying.has(pipeline)) void this.identify(redirect);
      return 'again';
    }
    this.moved.set(slot, owner.id);
    if (++operation.redirects > 2) setTimeout(this.pipelines.of(owner.id).hold(), retryMs);
    this.lanes!.takeBack(operation, slot);
    void this.directory.refresh();
    return 'taken';
  }

  /** Finds out whether a redirect to an unknown node points to this shard's leader or elsewhere. */
  private async identify({ pipeline, connection, error }: Redirect): Promise<void> {
    const { route } = pipeline;
    // Send nothing more until we know where the redirect leads. If the node can't list the shards,
    // leave() switches nodes.
    const release = pipeline.hold();
    this.identifying.add(pipeline);
    const reply = await bounded(connection.send(listShards), { ms: answerMs }).catch((why) => why);
    const shards = shardsIn(reply);
    if (shards?.length) {
      route.map.learn(reply);
      this.directory.learn(shards);
    } else if (reply !== timedOut && !connection.isLost) route.leave(connection, error);
    this.identifying.delete(pipeline);
    release();
  }
}
