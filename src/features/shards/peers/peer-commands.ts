/**
 * The receiving end of connections between shards. `TGCACHE SHARD-LOGIN` authenticates another
 * shard's node, which can then send requests with `TGCACHE SHARD-PEER`.
 */
import { loadingError, noLeader } from '../../../group/refusals.js';
import type { PeerProof } from '../../../net/peer-proof.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { Login } from '../../../server/acl/login.js';
import type { Client } from '../../../server/clients/client.js';
import { type LocalSpec, local, type Outcome } from '../../../server/local-spec.js';
import type { Server } from '../../../server/server.js';
import { noShardError, shardRuleSpec, shardStoreSpec } from '../../../statemachine/api/shards.js';
import { replyLater } from '../replies.js';
import type { ShardLog } from '../shard-log.js';
import { peerRules, type ShardHandlers } from './methods.js';
import type { PeerConnections } from './peer-connections.js';

interface PeerCommandParts
  extends Pick<Server, 'acl' | 'budget' | 'dispatcher' | 'pubsub' | 'group' | 'sharedSettings'> {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  /** The handlers for ASK requests, by name. */
  readonly answers: ShardHandlers;
  /** Handles the HTTP requests that other shards forward to this one. */
  readonly receiver: Pick<LocalSpec, 'run'>;
}

const described = {
  group: 'cluster',
  // Redis lacks these commands, so the version is only nominal.
  since: '7.2.4',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'no_multi', 'skip_monitor', 'skip_slowlog'],
  isSecret: () => true,
} as const;
const onlyShards = 'NOPERM only the nodes of other shards can send this command';

export class PeerCommands {
  /** The login that all other shards' nodes share. It is created when the first one logs in. */
  private login: Login | null = null;
  private readonly proofs = new WeakMap<Client, PeerProof>();

  readonly specs: readonly LocalSpec[] = [
    local(
      'shard-login',
      3,
      {
        ...described,
        flags: [...described.flags, 'no_auth'],
        summary: 'Proves that the client is a node of another shard.',
        syntax: 'proof',
      },
      (client, args, reply) => this.prove(client, args.view(2), reply),
    ),
    local(
      'shard-peer',
      -5,
      {
        ...described,
        anytime: true,
        delegates: true,
        summary: 'Receives updates, keys and published messages from another shard.',
        syntax: '<ASK | RULE | STORE | PUBLISH | HTTP> argument argument [argument ...]',
      },
      (client, args, reply) => this.run(client, args, reply),
    ),
  ];

  constructor(private readonly parts: PeerCommandParts) {}

  /**
   * Runs a challenge-response login: the first call has the client's challenge, the second its
   * proof.
   */
  private prove(client: Client, bytes: Uint8Array, reply: ReplySink): Outcome {
    const { log, peers, acl, sharedSettings } = this.parts;
    // A node that is still loading may not know yet that it belongs to a shard.
    if (sharedSettings.settingsKnown === 'loading') return reply.error(loadingError);
    if (log.state === null) return reply.error(noShardError);
    const begun = this.proofs.get(client);
    if (begun === undefined) {
      const proof = peers.proof(log.state.key, 'acceptor');
      const answer = Buffer.concat(proof.answer(bytes) ?? []);
      if (answer.length === 0) return reply.error(onlyShards);
      this.proofs.set(client, proof);
      return reply.bulk(answer, 0, answer.length);
    }
    this.proofs.delete(client);
    if (!begun.verify(bytes)) return reply.error(onlyShards);
    const { session } = client;
    this.login ??= acl.loginOfShards();
    session.begin(this.login);
    // A login starts out provisional, but this one has just been proven.
    session.confirmed();
    session.goesToLeader = true;
    // Other shards' requests have their own memory pool.
    client.memory.useInput(this.parts.budget.ofShards);
    // A node without a leader refuses, so that the other shard tries the next one.
    return replyLater(client, async () => (await log.current()).id);
  }

  private run(client: Client, args: Args, reply: ReplySink): Outcome {
    const { dispatcher, pubsub, answers, log, group } = this.parts;
    if (client.session.login !== this.login) return reply.error(onlyShards);
    if (args.is(2, 'HTTP')) return this.parts.receiver.run(client, args, reply);
    const name = args.text(3);
    if (args.is(2, 'PUBLISH')) {
      for (let at = 3; at + 1 < args.count; at += 2) {
        const payload = Buffer.from(args.view(at + 1));
        pubsub.publishInShard({ kind: 'channel', channel: args.text(at), payload });
      }
      // A node without a leader may be cut off from the subscribers, so make the sender try
      // another.
      return group.leader() === null ? reply.error(noLeader(group)) : reply.ok();
    }
    const isRule = args.is(2, 'RULE') && peerRules.some((rule) => rule === name);
    if (isRule || args.is(2, 'STORE')) {
      const spec = isRule ? shardRuleSpec : shardStoreSpec;
      return dispatcher.execute(client, spec, args.from(2)) ?? undefined;
    }
    if (!args.is(2, 'ASK') || !Object.hasOwn(answers, name)) {
      return reply.error('ERR this node runs a version that does not know the request');
    }
    if (client.pending > 0) return 'drain';
    const details = args.text(4);
    return replyLater(client, async () => {
      await log.current();
      return answers[name as keyof ShardHandlers](JSON.parse(details) as never);
    });
  }
}
