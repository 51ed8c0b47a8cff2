import { beforeEach, describe, expect, it } from 'vitest';
import { ByteReader } from '../../../src/codec/byte-cursor.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { SubscriberExchange } from '../../../src/node/members/subscriber-exchange.js';
import { AclCommands } from '../../../src/server/acl/acl-commands.js';
import { User } from '../../../src/server/acl/user.js';
import { type Subscriber, Subscriptions } from '../../../src/server/clients/subscriptions.js';
import { PubSub } from '../../../src/server/pushes/pubsub.js';
import { FakeClock } from '../fake-clock.js';

const user = new User('default', new AclCommands([]));

class Node {
  readonly clock = new FakeClock();
  readonly exchange: SubscriberExchange;
  readonly pubsub: PubSub;
  readonly client = newClient();
  /** Messages that were sent to the other node. */
  sent: Uint8Array[] = [];
  takes = true;

  constructor() {
    const send = (_to: string, payload: Uint8Array) => {
      if (this.takes) this.sent.push(payload);
      return this.takes;
    };
    this.exchange = new SubscriberExchange({ clock: this.clock, send });
    const { listeners } = this.exchange;
    this.pubsub = new PubSub({ publish: (message) => listeners.reached(message) }, listeners, {
      isBehind: false,
    });
  }

  meets(nodeId: string): void {
    this.exchange.peerUp(nodeId);
  }

  /** Advances the time by half a second. */
  tick(): void {
    this.clock.pass(500);
    this.exchange.tick();
  }
}

function newClient(): Subscriber {
  return {
    protocol: 2,
    isEncrypted: false,
    hasBacklog: false,
    user,
    subscriptions: new Subscriptions(),
    undeliveredBytes: 0,
    push() {},
    pushInTurn() {},
  };
}

let a: Node;
let b: Node;
beforeEach(() => {
  [a, b] = [new Node(), new Node()];
});

/** Delivers messages until neither node sends more. */
function talk(): void {
  for (;;) {
    for (const node of [a, b]) node.clock.turn();
    if (a.sent.length + b.sent.length === 0) return;
    for (const [from, to, name] of [[a, b, 'a'] as const, [b, a, 'b'] as const]) {
      for (const payload of from.sent.splice(0)) {
        const reader = new ByteReader(Buffer.from(payload));
        reader.u8();
        to.exchange.received(name, reader);
      }
    }
  }
}

function meet(): void {
  a.meets('b');
  b.meets('a');
  talk();
}

describe('who listens at other nodes', () => {
  it('is told when nodes meet, and when it changes', () => {
    a.pubsub.subscribe(a.client, 'channels', 'news');
    meet();
    b.pubsub.subscribe(b.client, 'channels', 'news');
    b.pubsub.subscribe(b.client, 'patterns', 'n*');
    b.pubsub.subscribe(newClient(), 'shards', 'news');
    talk();
    const publish = (node: Node, kind: 'channel' | 'shard') =>
      node.pubsub.publish({ kind, channel: 'news', payload: Buffer.from('x') });
    for (const node of [a, b]) {
      expect(node.pubsub.clusterCount('channels', 'news')).toBe(2);
      expect([...node.pubsub.clusterNames('patterns')]).toEqual(['n*']);
      expect([publish(node, 'channel'), publish(node, 'shard')]).toEqual([3, 1]);
    }
    b.pubsub.forget(b.client);
    talk();
    expect([publish(a, 'channel'), publish(a, 'shard')]).toEqual([1, 1]);
    expect([...a.pubsub.clusterNames('patterns')]).toEqual([]);
  });

  it('is told once a turn, and only to connected nodes', () => {
    a.pubsub.subscribe(a.client, 'channels', 'x');
    a.tick();
    a.clock.turn();
    expect(a.sent).toEqual([]);
    meet();
    for (let at = 0; at < 100; at++) a.pubsub.subscribe(a.client, 'channels', `${at}`);
    a.clock.turn();
    expect(a.sent).toHaveLength(1);
  });

  it('counts for nothing once a node is away, and is sent again', () => {
    b.pubsub.subscribe(b.client, 'channels', 'news');
    meet();
    a.exchange.peerDown('b');
    expect(a.pubsub.clusterCount('channels', 'news')).toBe(0);
    // The other node has not noticed the disconnection.
    a.meets('b');
    a.tick();
    talk();
    expect(a.pubsub.clusterCount('channels', 'news')).toBe(1);
  });

  it('is told all again where something could not be sent', () => {
    meet();
    b.takes = false;
    b.pubsub.subscribe(b.client, 'channels', 'news');
    talk();
    b.takes = true;
    b.tick();
    talk();
    expect(a.pubsub.clusterCount('channels', 'news')).toBe(1);
  });

  it('is told in pieces, while more comes and goes', () => {
    const name = (at: number) => `${at}`.padStart(1000, '-');
    const count = Math.ceil((3 * nodeLimits.subscribersPieceBytes) / 1000);
    for (let at = 0; at < count; at++) b.pubsub.subscribe(b.client, 'channels', name(at));
    b.meets('a');
    expect(b.sent).toHaveLength(1);
    expect(b.sent[0]!.length).toBeLessThan(nodeLimits.subscribersPieceBytes + 2000);
    b.pubsub.unsubscribe(b.client, 'channels', name(0));
    b.pubsub.unsubscribe(b.client, 'channels', name(count - 1));
    b.pubsub.subscribe(b.client, 'channels', 'new');
    talk();
    expect(a.pubsub.clusterNames('channels').size).toBe(count - 1);
    expect(a.pubsub.clusterCount('channels', 'new')).toBe(1);
  });
});
