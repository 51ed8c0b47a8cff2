/** Keeps a command pipeline for each shard, and finds out which shards there are. */
import { type ClusterMap, type KnownShard, shardsIn } from '../connect/cluster-map.js';
import { CommandPipeline, type PipelineParts } from '../connect/command-pipeline.js';
import { Connection } from '../connect/connection.js';
import type { Route } from '../connect/route.js';
import { TgcacheError } from '../errors.js';
import { bounded } from '../waiting.js';
import { ShardDirectory } from './shard-directory.js';

export interface ShardPipelinesParts extends Omit<PipelineParts, 'map'> {
  readonly newMap: () => ClusterMap;
}

export const listShards = ['CLUSTER', 'SHARDS'];
/** How long a node has to accept a connection, or to reply with the list of shards. */
const answerMs = 1000;

export class ShardPipelines {
  readonly directory = new ShardDirectory(() => this.askForShards());
  /** All pipelines. A removed shard's pipeline stays here until its operations have finished. */
  readonly all = new Set<CommandPipeline>();
  /** This is the only pipeline if the cluster has no shards. */
  defaultPipeline: CommandPipeline;
  /** The route for subscriptions. Published messages reach every shard, so any shard will do. */
  subscriber: Route | null = null;
  /** The pipelines by shard ID. A null ID stands for a cluster without shards. */
  private readonly byShard = new Map<string | null, CommandPipeline>();
  private isProcessKept = true;
  private stays = false;
  private isClosed = false;

  constructor(private readonly parts: ShardPipelinesParts) {
    this.defaultPipeline = this.create();
    this.directory.listeners.add(() => this.follow());
    parts.identity.listeners.add(this);
  }

  of(shard: string | undefined): CommandPipeline {
    return this.byShard.get(shard ?? null) ?? this.defaultPipeline;
  }

  /** The pipeline for commands without keys. */
  get any(): CommandPipeline {
    if (this.defaultPipeline.route.connection !== null) return this.defaultPipeline;
    return (
      [...this.byShard.values()].find(({ route }) => route.connection !== null) ??
      this.defaultPipeline
    );
  }

  keepProcess(isKept: boolean): void {
    this.isProcessKept = isKept;
    for (const { route } of this.all) route.keepProcess(isKept);
  }

  /** Sets `staysAtNode` on all pipelines, including future ones. */
  stayAtNodes(stays: boolean): void {
    this.stays = stays;
    for (const pipeline of this.all) pipeline.staysAtNode = stays;
  }

  destroy(reason: Error): void {
    this.isClosed = true;
    this.parts.identity.listeners.delete(this);
    for (const pipeline of this.all) pipeline.destroy(reason);
  }

  /**
   * Forgets the shards when the whole cluster is replaced, because the new one may have others, or
   * none. `shard` is set if only that shard was replaced, which needs nothing here.
   */
  replaced(shard: string | undefined): void {
    if (shard !== undefined || !this.directory.isSharded) return;
    this.defaultPipeline.route.map.reset();
    this.directory.learn([]);
    this.directory.wasAnswered = false;
    void this.directory.refresh();
  }

  private create(): CommandPipeline {
    const map = this.parts.newMap();
    map.onShards = (shards) => this.directory.learn(shards);
    const pipeline = new CommandPipeline({ ...this.parts, map });
    pipeline.staysAtNode = this.stays;
    pipeline.route.keepProcess(this.isProcessKept);
    this.all.add(pipeline);
    return pipeline;
  }

  /** Creates and retires pipelines to match the latest list of shards. */
  private follow(): void {
    const { byShard, directory, defaultPipeline } = this;
    if (this.isClosed) return;
    this.parts.identity.addShards(directory.shards.map(({ id }) => id));
    if (byShard.size === 0) byShard.set(defaultPipeline.route.map.shard, defaultPipeline);
    for (const shard of directory.shards) {
      const existing = byShard.get(shard.id);
      const pipeline = existing ?? this.create();
      byShard.set(shard.id, pipeline);
      if (pipeline.route.connection === null) pipeline.route.map.bind(shard);
      if (existing === undefined) void pipeline.route.connect();
    }
    if (!directory.isSharded) defaultPipeline.route.map.shard = null;
    else if (!directory.find(defaultPipeline.route.map.shard))
      this.defaultPipeline = this.of(directory.ownerOf(0));
    for (const [id, pipeline] of byShard) {
      if (directory.find(id) !== undefined) continue;
      byShard.delete(id);
      if (pipeline !== this.defaultPipeline) void this.retire(pipeline);
    }
    this.moveSubscriber();
  }

  private async retire(pipeline: CommandPipeline): Promise<void> {
    // The removed shard may never answer again.
    pipeline.limitRecovery();
    do await pipeline.settled();
    while (pipeline.operations.length > 0);
    pipeline.destroy(new TgcacheError('CLOSED', 'the shard was removed'));
    this.all.delete(pipeline);
  }

  private moveSubscriber(): void {
    const { subscriber, defaultPipeline } = this;
    if (subscriber === null || subscriber.map === defaultPipeline.route.map) return;
    subscriber.map = defaultPipeline.route.map;
    subscriber.connection?.close(new Error('the shard was removed'));
  }

  /**
   * Lists the shards. It asks those with slots first, because a removed shard's list goes stale.
   */
  private async askForShards(): Promise<readonly KnownShard[] | null> {
    const { directory, defaultPipeline } = this;
    if (this.isClosed) return directory.shards;
    if (!directory.isSharded) {
      const shards = shardsIn(await defaultPipeline.ask(...listShards));
      if (shards?.length && !directory.isSharded) defaultPipeline.route.map.bind(shards[0]!);
      return shards;
    }
    const owners = directory.shards.filter(({ slots }) => slots.length > 0);
    const asked = [...new Set([...owners, ...directory.shards])];
    // The pipeline of a slot owner that has replied that it is no longer a shard.
    let plain: CommandPipeline | null = null;
    for (const shard of asked) {
      const pipeline = this.of(shard.id);
      const { connection } = pipeline.route;
      if (connection === null || pipeline.isBlocked) continue;
      const shards = await askAt(connection);
      if (shards?.length) return shards;
      if (shards !== null && owners.includes(shard)) plain = pipeline;
    }
    const found = await this.askOnNewConnections(asked);
    if (found !== null) return found;
    if (plain === null) throw new TgcacheError('UNREACHABLE', 'none of the shards is responding');
    // The last shard has become an ordinary cluster.
    this.defaultPipeline = plain;
    return [];
  }

  /**
   * Asks these shards' nodes, and then the configured addresses, which are all that a new map has.
   */
  private async askOnNewConnections(asked: readonly KnownShard[]) {
    const { newMap } = this.parts;
    const shardAddresses = asked.flatMap(({ nodes }) => nodes.map(({ address }) => address));
    for (const address of [...shardAddresses, ...newMap().inOrder()]) {
      if (this.isClosed) break;
      const opened = await Connection.open(this.parts, address, answerMs).catch(() => null);
      const shards = opened && (await askAt(opened));
      opened?.close(new Error('the shards were listed'));
      if (shards?.length) return shards;
    }
    return null;
  }
}

/** Returns null if the node does not answer, so that another one is asked. */
async function askAt(connection: Connection): Promise<readonly KnownShard[] | null> {
  return shardsIn(await bounded(connection.send(listShards), { ms: answerMs }).catch(() => null));
}
