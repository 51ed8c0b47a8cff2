/** A client of shards. It follows MOVED, and often asks a shard that has had the slot before. */
import { SimFailure } from '../failure.js';
import type { History } from '../history.js';
import { isError, QueueClient } from '../queues/queue-client.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import { meaningOf } from '../refusals.js';
import type { Command, ErrorReply, Reply } from '../resp.js';
import type { SimNode } from '../sim-node.js';
import type { Wires } from '../wires.js';
import type { ShardsProfile } from './shards-profile.js';
import type { SimShard } from './sim-shard.js';

/** What the clients of a run share. */
export interface World {
  readonly profile: ShardsProfile;
  readonly wires: Wires;
  readonly shards: readonly SimShard[];
  readonly history: History;
  /** True after the last fault, when clients come to their end. */
  readonly isEnding: boolean;
  newClient(): RoutedClient;
  /** Adds to a number in the report. */
  count(name: string, amount?: number): void;
}

interface Contact {
  readonly shard: SimShard;
  readonly client: QueueClient;
  /** The nodes among which the next connection chooses. */
  nodes: readonly SimNode[];
  session: string | null;
  number: number;
}

const usualPatienceMs = 400;
/** A removed node knows only old owners. So after this many redirects, the named node is used. */
const redirectsAtAnyNode = 500;

export class RoutedClient {
  private readonly contacts: readonly Contact[];
  private hasEnded = false;
  private redirects = 0;
  private readonly owners = new Map<number, Contact>();

  constructor(
    private readonly world: World,
    readonly random: Random,
  ) {
    this.contacts = world.shards.map((shard) => ({
      shard,
      nodes: shard.nodes,
      session: null,
      number: 0,
      client: new QueueClient(world.wires, random),
    }));
  }

  /** The command that is running will not be repeated, and so may never end. */
  end(): void {
    this.hasEnded = true;
  }

  think(): Promise<void> {
    return this.contacts[0]!.client.sleep(this.random(2 * this.world.profile.thinkMs));
  }

  /** Repeats a command or transaction while it is refused. The only error is UNCERTAIN. */
  async send(slot: number, commands: readonly Command[], patienceMs = usualPatienceMs) {
    for (;;) {
      const contact = this.contactFor(slot);
      const reply = await contact.client.ask(contact.nodes, commands, patienceMs);
      if (!isError(reply)) return reply;
      await this.recover(slot, contact, reply);
      if (meaningOf(reply) === 'unknown') return reply;
    }
  }

  /** Runs a command that does no harm if it runs twice. */
  async insist(slot: number, command: Command): Promise<Reply> {
    for (;;) {
      const reply = await this.send(slot, [command]);
      if (!isError(reply)) return reply;
    }
  }

  /** Runs a command or transaction once. A number is repeated in its shard until it is answered. */
  async once(slot: number, commands: readonly Command[]): Promise<Reply> {
    for (;;) {
      const contact = this.contactFor(slot);
      const { client, shard } = contact;
      contact.session ??= String(await client.insist(() => shard.nodes, ['TGCACHE', 'SESSION']));
      const attempt = ['TGCACHE', 'ONCE', contact.session, String(++contact.number)];
      const numbered = [...commands.slice(0, -1), [...attempt, ...commands.at(-1)!]];
      for (let isAnswered = false; !isAnswered; ) {
        const patienceMs = this.random(8) === 0 ? this.random(8) : usualPatienceMs;
        const reply = await client.ask(contact.nodes, numbered, patienceMs);
        if (!isError(reply)) return reply;
        isAnswered = (await this.recover(slot, contact, reply)) || reply.text.startsWith('OOM ');
        if (meaningOf(reply) === 'unknown') this.world.count('repeatedNumbers');
      }
    }
  }

  private contactFor(slot: number): Contact {
    if (this.random(10) === 0) return pick(this.random, this.contacts);
    return this.owners.get(slot) ?? this.contacts[0]!;
  }

  /** Returns true if the error names another shard. */
  private async recover(slot: number, asked: Contact, { text }: ErrorReply): Promise<boolean> {
    if (this.hasEnded) return new Promise(() => {});
    const [, movedSlot, host] = /^MOVED (\d+) (\w+):/.exec(text) ?? [];
    if (host === undefined) {
      asked.nodes = asked.shard.nodes;
      await asked.client.recover();
      await this.think();
      return false;
    }
    const owner = this.contacts.find(({ shard }) => host.startsWith(shard.name))!;
    await asked.client.sleep(this.random(6));
    if (owner === asked || ++this.redirects > redirectsAtAnyNode) {
      owner.nodes = owner.shard.nodes.filter(({ id }) => id === host);
    }
    if (owner === asked) return false;
    if (Number(movedSlot) !== slot) throw new SimFailure('replies', `${text} for the slot ${slot}`);
    this.owners.set(slot, owner);
    this.world.count('redirects');
    return true;
  }
}
