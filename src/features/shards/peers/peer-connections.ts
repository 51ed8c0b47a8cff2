/**
 * Opens connections to other shards' nodes, on their client ports. Both sides prove that they know
 * the shards' secret key and the cluster secret, using the same handshake as a cluster's members.
 */

import { oldestPeer } from '../../../levels.js';
import { formatHostPort, type HostPort } from '../../../net/host-port.js';
import { nonceBytes, PeerProof } from '../../../net/peer-proof.js';
import { RespClient } from '../../../net/resp-client.js';
import { serverProblem } from '../../../net/tls/causes.js';
import { connectWithTls } from '../../../net/tls/client-tls.js';
import type { Clock, Random } from '../../../ports.js';
import { encodeCommand, type Word } from '../../../resp/words.js';
import type { InfoFields } from '../../../server/extension.js';
import { jsonText } from '../../../statemachine/api/links.js';
import type { DetailsOf, ShardNode } from '../../../statemachine/api/shards.js';
import type { Machine } from '../../feature.js';
import { shardLimits } from '../limits.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';
import type { PeerRule, ShardMethods } from './methods.js';

/** A shard's addresses. If `id` is null, whichever shard answers there is accepted. */
export interface Destination {
  readonly id: string | null;
  readonly name: string;
  readonly nodes: readonly Pick<ShardNode, 'host' | 'port' | 'tls'>[];
}

interface PeerParts {
  readonly log: Pick<ShardLog, 'known' | 'isStopped'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly machine: Machine;
  /**
   * `cluster-secret`, followed by `second-cluster-secret` if that is set. The second one is
   * accepted too, so that operators can rotate the secret.
   */
  readonly secrets: readonly string[];
}

/** A node is running and may belong to the shard, but it is loading or can't reach a leader. */
export class NotReady extends ShardError {}

/**
 * An authenticated connection. Every failure, including an error reply, rejects with a ShardError.
 */
export class PeerConnection {
  constructor(private readonly client: RespClient) {}

  get isClosed(): boolean {
    return this.client.isClosed;
  }

  async ask<Name extends keyof ShardMethods>(
    name: Name,
    details: ShardMethods[Name]['params'],
    withinMs: number = shardLimits.shardAnswerMs,
  ): Promise<ShardMethods[Name]['result']> {
    const words = ['SHARD-PEER', 'ASK', name, jsonText(details)];
    return JSON.parse(String(await this.send(words, withinMs)));
  }

  /** Asks the other shard to apply a rule, and returns the rule's answer. */
  apply<Name extends PeerRule>(name: Name, details: DetailsOf<Name>, more: readonly Word[] = []) {
    return this.write(['RULE', name, jsonText(details), ...more]);
  }

  /** Sends a `SHARD-PEER` command. The words are copied synchronously, so buffers can be reused. */
  async write(words: readonly Word[]): Promise<string> {
    return String(await this.call(words));
  }

  /** Like `write`, but returns the reply as bytes. */
  call(words: readonly Word[]): Promise<Buffer> {
    const mebibytes = words.reduce((sum, { length }) => sum + length, 0) / 2 ** 20;
    const ms = shardLimits.shardWriteMs + Math.ceil(mebibytes * shardLimits.shardWriteMsPerMiB);
    return this.send(['SHARD-PEER', ...words], ms);
  }

  async send(words: readonly Word[], ms: number): Promise<Buffer> {
    const [reply] = await this.client.send(encodeCommand(['TGCACHE', ...words]), 1, ms);
    if (reply instanceof Error) throw new ShardError(reply.message);
    return reply as Buffer;
  }

  close(): void {
    this.client.close();
  }
}

/** Returns the level that the node's release supports, which every release reports in INFO. */
async function levelAt(client: RespClient): Promise<number> {
  const [info] = await client.send(encodeCommand(['INFO', 'raft']), 1, shardLimits.shardAnswerMs);
  if (info instanceof Error) throw new ShardError(info.message);
  return Number(/^level:(\d+)/m.exec(String(info))?.[1] ?? 0);
}

export class PeerConnections {
  private readonly open = new Set<RespClient>();
  /**
   * For each shard, the addresses that failed before the last successful login. They are tried
   * last.
   */
  private readonly failed = new Map<string | null, ReadonlySet<string>>();
  /**
   * The connections that were authenticated with the second cluster secret, and their shards'
   * names.
   */
  private readonly bySecondSecret = new WeakMap<RespClient, string>();

  constructor(private readonly parts: PeerParts) {}

  infoFields(): InfoFields {
    const names = [...this.open].flatMap((client) => this.bySecondSecret.get(client) ?? []);
    return [['second_secret_shards', [...new Set(names)].sort().join(',')]];
  }

  /** Starts our side of a handshake. */
  proof(key: string, side: 'dialer' | 'acceptor'): PeerProof {
    const { secrets, random } = this.parts;
    return new PeerProof(
      secrets.map((secret) => `${key} ${secret}`),
      side === 'dialer',
      random.bytes(nonceBytes),
    );
  }

  /** Connects to one of the shard's nodes that knows a leader, preferring the leader itself. */
  async connect(shard: Destination, key = this.parts.log.known().key): Promise<PeerConnection> {
    // A shard lists its leader first, and the sort below only moves failed addresses to the end.
    const before = this.failed.get(shard.id);
    const rank = (node: HostPort) => Number(before?.has(formatHostPort(node)) ?? false);
    const reasons = new Map<string, string>();
    let Failure = ShardError;
    for (const node of [...shard.nodes].sort((one, other) => rank(one) - rank(other))) {
      try {
        const connection = await this.login(node, shard, key);
        this.failed.set(shard.id, new Set(reasons.keys()));
        return connection;
      } catch (error) {
        reasons.set(formatHostPort(node), expected(error).reason);
        if (error instanceof NotReady || expected(error).code === 'LOADING') Failure = NotReady;
      }
    }
    const list = [...reasons].map(([address, reason]) => `${address}: ${reason}`).join('; ');
    throw new Failure(`CLUSTERDOWN the shard ${shard.name} does not answer (${list})`);
  }

  /** Opens a new connection, passes it to `use`, and closes it afterwards. */
  async using<Result>(
    shard: Destination,
    use: (connection: PeerConnection) => Promise<Result>,
    key?: string,
  ): Promise<Result> {
    const connection = await this.connect(shard, key);
    try {
      return await use(connection);
    } finally {
      connection.close();
    }
  }

  private async login(node: Destination['nodes'][number], { id, name }: Destination, key: string) {
    const client = await this.dial(node);
    const connection = new PeerConnection(client);
    const send = (bytes: Uint8Array) =>
      connection.send(['SHARD-LOGIN', bytes], shardLimits.shardAnswerMs);
    try {
      const proof = this.proof(key, 'dialer');
      const answer = await send(proof.challenge);
      const ownProof = answer instanceof Uint8Array ? proof.conclude(answer) : null;
      if (ownProof === null) {
        throw new ShardError('ERR it belongs to other shards, or has another cluster-secret');
      }
      // The node replies to our proof with its shard's ID.
      const replies = Promise.all([send(ownProof).then(String), levelAt(client)]);
      const [found, level] = await replies.catch((cause) => {
        throw new NotReady(expected(cause).message, { cause });
      });
      if (level < oldestPeer.level) {
        throw new ShardError(
          `ERR it runs a release that is too old: upgrade it to ${oldestPeer.release} or later`,
        );
      }
      if (id !== null && found !== id) throw new ShardError('ERR another shard has this address');
      if (proof.isBySecondSecret) this.bySecondSecret.set(client, name);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  private async dial(node: Destination['nodes'][number]): Promise<RespClient> {
    const { machine, clock, log } = this.parts;
    const explain = (cause: Error) =>
      new ShardError(`CLUSTERDOWN ${serverProblem(cause) ?? cause.message}`, { cause });
    const credentials =
      node.tls &&
      (await machine.loadCredentials().catch((error) => Promise.reject(explain(error))));
    if (log.isStopped) throw new ShardError('TRYAGAIN this node is stopping');
    const connect = credentials
      ? connectWithTls(credentials.outgoing, credentials)
      : machine.network.connect;
    const { host, port } = node.tls ?? node;
    const client = new RespClient({ host, port }, { clock, connect, explain });
    this.open.add(client);
    void client.ended.then(() => this.open.delete(client));
    return client;
  }

  stop(): void {
    for (const client of this.open) client.close();
  }
}
