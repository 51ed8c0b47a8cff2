/**
 * SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and the commands to unsubscribe, PUBLISH, SPUBLISH and PUBSUB.
 */

import type { PublishedMessage, SubscriptionKind } from '../../group/cluster-subscribers.js';
import { matchesGlob } from '../../group/glob-names.js';
import type { Group } from '../../group/group.js';
import { encodePush } from '../../resp/push.js';
import { writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { allKeys, oneKey } from '../../statemachine/api/specs.js';
import type { Client } from '../clients/client.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import type { PubSub } from '../pushes/pubsub.js';

export interface PubSubCommandParts {
  readonly group: Pick<Group, 'isLeader'>;
  readonly live: Pick<LiveSettings, 'isStandalone'>;
  readonly pubsub: PubSub;
  readonly settings: SettingsAccess;
}

const shared = {
  group: 'pubsub',
  acl: ['pubsub', 'slow'],
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
} as const;

interface Family {
  readonly subscribe: string;
  readonly kind: SubscriptionKind;
  readonly since: string;
  /** The argument's name in the command's syntax. */
  readonly what: string;
}

const plurals: Readonly<Record<string, string>> = {
  channel: 'channels',
  pattern: 'channel patterns',
  shardchannel: 'shard channels',
};

const families: readonly Family[] = [
  { subscribe: 'subscribe', kind: 'channels', since: '2.0.0', what: 'channel' },
  { subscribe: 'psubscribe', kind: 'patterns', since: '2.0.0', what: 'pattern' },
  { subscribe: 'ssubscribe', kind: 'shards', since: '7.0.0', what: 'shardchannel' },
];

export function pubsubCommands(parts: PubSubCommandParts): LocalSpec[] {
  const { pubsub } = parts;
  return [
    ...families.flatMap((family) => [subscribeSpec(pubsub, family), leaveSpec(pubsub, family)]),
    publishSpec(pubsub, 'publish', 'channel', '2.0.0'),
    publishSpec(pubsub, 'spublish', 'shard', '7.0.0'),
    container(
      'pubsub',
      { ...shared, since: '2.8.0', summary: 'Reports on channels and their subscribers.' },
      [
        channelsSpec(pubsub, 'channels', 'channels'),
        countsSpec(parts, 'numsub', 'channels'),
        local(
          'numpat',
          2,
          { ...shared, summary: 'Counts the patterns that have subscribers.' },
          (client, _args, reply) => reply.integer(countPatterns(parts, client)),
        ),
        channelsSpec(pubsub, 'shardchannels', 'shards'),
        countsSpec(parts, 'shardnumsub', 'shards'),
      ],
    ),
  ];
}

function subscribeSpec(pubsub: PubSub, { subscribe, kind, since, what }: Family): LocalSpec {
  const described = {
    ...shared,
    since,
    summary: `Listens for messages on the given ${plurals[what]}.`,
    complexity: 'O(N) where N is the number of channels.',
    syntax: `${what} [${what} ...]`,
    channels: { first: 1, last: -1, pattern: kind === 'patterns' },
    shardChannels: kind === 'shards' ? allKeys : undefined,
  };
  return local(subscribe, -2, described, (client, args, reply) => {
    const join = (channel: string) => pubsub.subscribe(client, kind, channel);
    confirm(client, subscribe, kind, args.texts(1), join, reply);
  });
}

function leaveSpec(pubsub: PubSub, { subscribe, kind, since, what }: Family): LocalSpec {
  const name = subscribe.replace('sub', 'unsub');
  const described = {
    ...shared,
    since,
    summary: `Stops listening to the given ${plurals[what]}, or to all of them.`,
    complexity: 'O(N) where N is the number of channels.',
    syntax: `[${what} [${what} ...]]`,
    shardChannels: kind === 'shards' ? allKeys : undefined,
  };
  return local(name, -1, described, (client, args, reply) => {
    const named = args.count > 1 ? args.texts(1) : [...client.subscriptions[kind].keys()];
    const leave = (channel: string) => pubsub.unsubscribe(client, kind, channel);
    confirm(client, name, kind, named.length > 0 ? named : [null], leave, reply);
  });
}

/**
 * Makes the changes one after the other, and confirms each one with a push message. Inside a
 * transaction, the first confirmation is the reply, because EXEC returns exactly one reply per
 * command.
 */
function confirm(
  client: Client,
  name: string,
  kind: SubscriptionKind,
  channels: readonly (string | null)[],
  change: (channel: string) => void,
  reply: ReplySink,
): void {
  const { subscriptions, session, protocol } = client;
  let answers = session.queued !== null && !client.replies.isSilent;
  for (const channel of channels) {
    if (channel !== null) change(channel);
    const write = (to: ReplySink) => {
      to.text(name);
      if (channel === null) to.nil();
      else to.text(channel);
      to.integer(kind === 'shards' ? subscriptions.shards.size : subscriptions.count);
    };
    if (!answers) client.push(encodePush(protocol, 3, write));
    else {
      reply.array(3);
      write(reply);
      answers = false;
    }
  }
}

function publishSpec(
  pubsub: PubSub,
  name: string,
  kind: PublishedMessage['kind'],
  since: string,
): LocalSpec {
  const what = kind === 'shard' ? 'shardchannel' : 'channel';
  const described = {
    ...shared,
    flags: ['pubsub', 'loading', 'stale', 'fast'],
    acl: ['pubsub', 'fast'],
    since,
    summary: `Sends a message to a ${kind === 'shard' ? 'shard ' : ''}channel's subscribers.`,
    complexity: 'O(N+M) with N subscribers of the channel and M patterns of all nodes.',
    syntax: `${what} message`,
    channels: { first: 1, last: 1, pattern: false },
    shardChannels: kind === 'shard' ? oneKey : undefined,
  } as const;
  return local(name, 3, described, (_client, args, reply) => {
    const payload = new Uint8Array(args.view(2));
    reply.integer(pubsub.publish({ kind, channel: args.text(1), payload }));
  });
}

function channelsSpec(pubsub: PubSub, name: string, kind: SubscriptionKind): LocalSpec {
  const described = {
    ...shared,
    summary: `Lists the ${kind === 'shards' ? 'shard ' : ''}channels that have subscribers.`,
    syntax: '[pattern]',
  };
  return local(name, -2, described, (_client, args, reply) => {
    if (args.count > 3) return reply.error(wrongCount(name));
    const pattern = args.count === 3 ? args.text(2) : '*';
    const names = [...pubsub.clusterNames(kind)].filter((channel) => matchesGlob(pattern, channel));
    writeValue(reply, names);
  });
}

/**
 * Returns whose subscribers PUBSUB counts. Cluster clients add up the answers of all nodes, or only
 * those of the masters. ioredis sends READONLY to all nodes but the one that it takes for the
 * master, so its sums are right if those connections report nothing, even after a leader change
 * that it hasn't noticed. Other libraries may ask a single replica, and must get the total.
 */
function countedScope(
  { group, live, settings }: PubSubCommandParts,
  { session }: Client,
): 'cluster' | 'node' | 'none' {
  if (settings.redisValue('pubsub-counts') === 'node') return 'node';
  if (!session.readOnly || live.isStandalone) return 'cluster';
  // Many versions of ioredis don't send their name, but nor do clients that send READONLY to all.
  if (session.libraryName === '') return group.isLeader ? 'cluster' : 'none';
  return /^(ioredis|iovalkey)/.test(session.libraryName) ? 'none' : 'cluster';
}

function countPatterns(parts: PubSubCommandParts, client: Client): number {
  const { pubsub } = parts;
  const scope = countedScope(parts, client);
  if (scope === 'none') return 0;
  return scope === 'node' ? pubsub.nameCount('patterns') : pubsub.clusterNames('patterns').size;
}

function countsSpec(parts: PubSubCommandParts, name: string, kind: SubscriptionKind): LocalSpec {
  const described = {
    ...shared,
    summary: `Counts the subscribers of each given ${kind === 'shards' ? 'shard ' : ''}channel.`,
    syntax: '[channel [channel ...]]',
  };
  return local(name, -2, described, (client, args, reply) => {
    const scope = countedScope(parts, client);
    const count = scope === 'node' ? 'listeners' : 'clusterCount';
    const counts = args
      .texts(2)
      .map((name) => [name, scope === 'none' ? 0 : parts.pubsub[count](kind, name)]);
    writeValue(reply, counts.flat());
  });
}

function wrongCount(name: string): string {
  return `ERR wrong number of arguments for 'pubsub|${name}' command`;
}
