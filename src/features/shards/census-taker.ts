/**
 * Takes the census that a repair is based on: finds every shard that any shard knows about, and
 * asks each one for its news. Taking a census changes nothing in any shard's log.
 */
import type { HostPort } from '../../net/host-port.js';
import {
  allSlots,
  type Census,
  firstState,
  knownShards,
  missingShards,
  ownershipOf,
  ownShard,
  type Shard,
  type ShardNews,
  wasReplaced,
} from '../../statemachine/api/shards.js';
import type { OwnFacts } from './own-facts.js';
import { type Destination, NotReady, type PeerConnections } from './peers/peer-connections.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';

export interface CensusParts {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
}

export interface CensusRequest {
  /** The names of the shards that the operator has declared lost for good. */
  readonly lost: readonly string[];
  /** Addresses of other shards that this one may not know. */
  readonly via: readonly HostPort[];
  /**
   * For a dry run: the shards that are about to be replaced by a cluster with no shard state
   * (`REJOIN`). They can't answer yet, so the census makes up their news.
   */
  readonly returning: readonly { readonly id: string; readonly hasKeys: boolean }[];
  /**
   * The epoch in the highest fencing token that the operator knows, or 0. A lock's fencing tokens
   * contain its slot's epoch and must keep growing, so the repair picks a higher epoch than this.
   */
  readonly usedEpoch: number;
}

/** Identifies a shard together with its addresses, so that each combination is only tried once. */
const addressKeyOf = ({ id, nodes }: Shard) =>
  JSON.stringify([id, nodes.map(({ host, port, tls }) => [host, port, tls]).sort()]);

export class CensusTaker {
  /** The addresses at which each of the other shards answered, by shard ID. */
  readonly destinations = new Map<string, Destination>();

  constructor(
    private readonly parts: CensusParts,
    private readonly request: CensusRequest,
  ) {}

  /**
   * Takes the first census, following each shard's news to further shards. Throws if the repair
   * must be refused, for example because a shard neither answers nor has been declared lost.
   */
  async first(): Promise<Census> {
    const { returning, usedEpoch, lost: names } = this.request;
    const { all, failures } = await this.findAll();
    const shards = knownShards(all);
    for (const { id, hasKeys } of returning) {
      const shard = shards.find((known) => known.id === id);
      if (shard === undefined) throw new ShardError('ERR no shard has this id');
      if (all.some((news) => news.id === id)) throw stillRuns(shard);
      // Made-up news doesn't need the key with which shards authenticate each other.
      all.push(
        firstState({ id, key: '', shards, owners: all[0]!.owners, held: hasKeys ? allSlots : [] }),
      );
    }
    await this.checkReplaced(all);
    const missing = missingShards(all);
    for (const name of names.filter((name) => !missing.some((shard) => shard.name === name))) {
      const named = shards.filter((shard) => shard.name === name);
      if (named.length === 0) throw new ShardError(`ERR there is no shard called ${name}`);
      if (named.every(({ isRemoved }) => isRemoved)) continue;
      throw new ShardError(`ERR the shard ${name} answers, so it is not lost`);
    }
    const silent = missing.find(({ name }) => !names.includes(name));
    if (silent === undefined) return { all, lost: missing.map(({ id }) => id), usedEpoch };
    const why = failures.get(silent.id) ?? `only a replaced cluster of ${silent.name} answers`;
    throw new ShardError(
      `CLUSTERDOWN ${why}: start it, name its new address with --via, or give up its keys with ` +
        `--lost ${silent.name}`,
    );
  }

  /** Asks the same shards again. */
  async again(census: Census): Promise<Census> {
    const others = [...this.destinations.values()].map((destination) => this.ask(destination));
    const all = await Promise.all([this.ownNews(), ...others]);
    if (missingShards(all).every(({ id }) => census.lost.includes(id))) return { ...census, all };
    throw new ShardError('TRYAGAIN another shard has appeared');
  }

  /**
   * Repeats the census, and throws if slot ownership has changed. Shards answer at different times,
   * so a migrating slot may appear to have no owner. But epochs only grow, so if two rounds of
   * answers are equal, there was a moment at which all of them were true.
   */
  async confirmed(before: Census): Promise<Census> {
    const census = await this.again(before);
    const textOf = ({ all }: Census) => String(all.map(ownershipOf).sort());
    if (textOf(census) === textOf(before)) return census;
    throw new ShardError('TRYAGAIN slots have moved meanwhile');
  }

  private async findAll() {
    const own = await this.ownNews();
    let all = [own];
    const take = (news: ShardNews, destination: Destination) => {
      if (all.some(({ id }) => id === news.id)) return;
      this.destinations.set(news.id, { ...destination, id: news.id, name: ownShard(news).name });
      const heard = [...all, news];
      all = heard.filter((each) => !wasReplaced(each, heard));
      for (const each of heard) if (!all.includes(each)) this.destinations.delete(each.id);
      if (all[0] === own) return;
      throw new ShardError(
        `ERR another cluster has become the shard ${ownShard(own).name}: stop this one for good`,
      );
    };
    const hasTls = this.parts.facts.present().nodes[0]!.tls !== null;
    for (const address of this.request.via) {
      const nodes = (hasTls ? [address, null] : [null]).map((tls) => ({ ...address, tls }));
      // The shard's ID and name aren't known yet, so errors call it "the shard that was named".
      const destination = { id: null, name: 'that was named', nodes };
      take(await this.ask(destination), destination);
    }
    const [tried, failures] = [new Set<string>(), new Map<string, string>()];
    for (;;) {
      const missing = missingShards(all).map(({ id }) => id);
      const next = all
        .flatMap(({ shards }) => shards)
        .find((shard) => missing.includes(shard.id) && !tried.has(addressKeyOf(shard)));
      if (next === undefined) return { all, failures };
      tried.add(addressKeyOf(next));
      const news = await this.ask(next).catch(expected);
      if (news instanceof NotReady && this.request.lost.includes(next.name)) {
        throw new ShardError(
          `${news.message}, but a node of it runs: wait for it, or stop it for good`,
        );
      }
      if (news instanceof ShardError) failures.set(next.id, news.reason);
      else take(news, next);
    }
  }

  /** Throws if a shard was restored from a backup while its original cluster is still running. */
  private async checkReplaced(all: readonly ShardNews[]): Promise<void> {
    const former = [this.parts.log.known(), ...all]
      .flatMap(({ shards }) => shards)
      .filter((shard) => all.some(({ id, isRestored }) => isRestored && id === shard.id));
    // Ask each node separately, because the restored cluster may have taken over some of the old
    // addresses while the original cluster still runs at the others.
    const nodes = former.flatMap((shard) =>
      shard.nodes.map((node) => ({ ...shard, nodes: [node] })),
    );
    const destinations = new Map(nodes.map((each) => [addressKeyOf(each), each]));
    for (const shard of all.map(ownShard)) {
      // The made-up news of a returning shard has its old addresses, which must still be checked.
      if (this.request.returning.some(({ id }) => id === shard.id)) continue;
      for (const node of shard.nodes)
        destinations.delete(addressKeyOf({ ...shard, nodes: [node] }));
    }
    await Promise.all(
      [...destinations.values()].map((destination) => this.checkStopped(destination)),
    );
  }

  private async checkStopped(shard: Shard): Promise<void> {
    const news = await this.ask(shard).catch(expected);
    if (news instanceof NotReady) {
      throw new ShardError(
        `${news.message}, but may still run there in another cluster: ` +
          'stop that node for good, or repeat the command when it is ready',
      );
    }
    if (news instanceof ShardError || news.isRestored || ownShard(news).isRemoved) return;
    throw stillRuns(shard);
  }

  private async ownNews(): Promise<ShardNews> {
    return this.parts.facts.newsFrom(await this.parts.log.current());
  }

  private ask(destination: Destination): Promise<ShardNews> {
    return this.parts.peers.using(destination, (other) => other.ask('news', null));
  }
}

function stillRuns({ name }: Shard): ShardError {
  return new ShardError(
    `ERR the shard ${name} still runs in another cluster: stop that for good, or make ` +
      "this copy an ordinary cluster with 'tgcache-node shard disable'",
  );
}
