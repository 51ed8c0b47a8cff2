/**
 * Administrators change passwords and tokens at any node, block a user and pass the ordering role
 * on, while a further shard joins and leaves. No shard may accept what was revoked with OK.
 */
import { isSharedByShards } from '../../../../src/features/shards/sharing/shared-store.js';
import { hashPassword } from '../../../../src/server/acl/passwords.js';
import {
  blockedUsers,
  isCurrent,
  noSharing,
  type Sharing,
} from '../../../../src/statemachine/api/shards.js';
import { SimFailure } from '../failure.js';
import { stream } from '../profile.js';
import { isError, QueueClient } from '../queues/queue-client.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import { meaningOf } from '../refusals.js';
import type { Reply } from '../resp.js';
import type { World } from './routed-client.js';
import type { SimShard } from './sim-shard.js';

const users = ['one', 'two'];
const outcast = 'outcast';
/** The refusals that operators must expect while shards are down, join, leave or are restored. */
const usualErrors = /^ERR (all but the|this shard (was|has not)|this cluster is|there is no user)/;

/** A password, or the id of a token. */
interface Secret {
  readonly user: string;
  readonly text: string;
  readonly isToken: boolean;
}

function sharingOf({ machine }: SimShard): Sharing {
  const text = machine?.clusterSetting('sharing') ?? null;
  return text === null ? noSharing : JSON.parse(text);
}

function serves(shard: SimShard): boolean {
  return shard.state !== null && isCurrent({ news: shard.state, sharing: sharingOf(shard) });
}

export class SharedUsers {
  private readonly random: Random;
  /** What was created with OK and is not certain to be revoked yet, and what is. */
  private given: Secret[] = [];
  private revoked: Secret[] = [];
  /** The shards that have confirmed a block, until anybody tries to lift it. */
  private blockedIn: readonly SimShard[] = [];
  private mayBeLifted = false;
  /** Grows when no shard survives. Replies to earlier commands promise nothing then. */
  private era = 0;
  private passwords = 0;

  constructor(
    private readonly world: World,
    private readonly guest: SimShard,
  ) {
    this.random = stream(world.profile.seed, 64);
  }

  private get all(): readonly SimShard[] {
    return [...this.world.shards, this.guest];
  }

  private newClient(): QueueClient {
    return new QueueClient(this.world.wires, this.random);
  }

  /** Returns null unless the command has succeeded. */
  private async ask(client: QueueClient, shard: SimShard, ...words: string[]) {
    const { era } = this;
    const reply: Reply = await client.ask(shard.nodes, [words], 2000);
    if (!isError(reply)) return era === this.era ? reply : null;
    if (!usualErrors.test(reply.text)) meaningOf(reply);
    if (reply.text.includes('it will follow')) this.world.count('unconfirmedChanges');
    await client.recover();
    return null;
  }

  private anyShard(): SimShard {
    return pick(this.random, serves(this.guest) ? this.all : this.world.shards);
  }

  /** Half of the seeds begin with different users, which are then replaced. */
  async prepare(): Promise<void> {
    const client = this.newClient();
    const [first, second] = this.world.shards;
    const insist = ({ nodes }: SimShard, ...words: string[]) => client.insist(() => nodes, words);
    await insist(first!, 'ACL', 'SETUSER', outcast, 'on', 'nopass');
    if (!first!.state!.isShared) {
      await insist(second!, 'ACL', 'SETUSER', 'one', 'on', '>stranger');
      await insist(first!, 'TGCACHE', 'SHARD', 'SHARE');
      this.revoked.push({ user: 'one', text: 'stranger', isToken: false });
    }
    while (!this.world.shards.every(serves)) await client.sleep(10);
  }

  async run(): Promise<void> {
    await Promise.all([...users.map((user) => this.change(user)), this.operate(), this.intrude()]);
  }

  private async change(user: string): Promise<void> {
    const { world, random } = this;
    const client = this.newClient();
    for (; !world.isEnding; await client.sleep(random(80))) {
      await this.changeOnce(client, user, random(8));
    }
  }

  private async changeOnce(client: QueueClient, user: string, kind: number): Promise<boolean> {
    const own = this.given.filter((secret) => secret.user === user);
    const token = own.find(({ isToken }) => isToken);
    const ask = (...words: string[]) => this.ask(client, this.anyShard(), ...words);
    const revoke = (secrets: readonly Secret[]) => {
      this.given = this.given.filter((secret) => !secrets.includes(secret));
      this.revoked.push(...secrets);
      this.world.count('revokedLogins', secrets.length);
      for (const shard of this.all) shard.refresh();
      for (const shard of this.all) this.check(shard);
    };
    let reply: Reply;
    if (kind === 0) {
      reply = await ask('ACL', 'DELUSER', user);
      if (reply !== null) revoke(own);
    } else if (kind === 1) {
      reply = await ask('CONFIG', 'SET', 'notify-keyspace-events', pick(this.random, ['', 'Ex']));
    } else if (kind < 4 && token !== undefined) {
      reply = await ask('TGCACHE', 'TOKEN', 'REVOKE', token.text);
      if (reply !== null) revoke([token]);
    } else if (kind < 4) {
      reply = await ask('TGCACHE', 'TOKEN', 'CREATE', user);
      if (reply !== null)
        this.given.push({ user, text: String(reply).slice(0, 12), isToken: true });
    } else {
      const text = `password${this.passwords++}`;
      reply = await ask('ACL', 'SETUSER', user, 'on', 'resetpass', `>${text}`, '+@all');
      if (reply !== null) revoke(own.filter(({ isToken }) => !isToken));
      if (reply !== null) this.given.push({ user, text, isToken: false });
    }
    return reply !== null;
  }

  private async operate(): Promise<void> {
    const { world, random } = this;
    const client = this.newClient();
    const order = (...words: string[]) =>
      this.ask(client, this.anyShard(), 'TGCACHE', 'SHARD', ...words);
    for (; !world.isEnding; await client.sleep(random(300))) {
      const kind = random(4);
      if (kind < 2) {
        if ((await order('APPOINT')) !== null) world.count('appointments');
      } else if (kind === 2) {
        const before = this.all.filter(serves);
        const reply = await order('BLOCK', outcast);
        if (reply === null || this.mayBeLifted) continue;
        const missing: string[] = JSON.parse(String(reply)).missing.map(
          ({ name }: { name: string }) => name,
        );
        this.blockedIn = before.filter(({ name }) => !missing.includes(name));
        world.count('blocks');
        for (const shard of this.all) shard.refresh();
        for (const shard of this.all) this.check(shard);
      } else {
        this.blockedIn = [];
        if ((await order('UNBLOCK', outcast)) === null) this.mayBeLifted = true;
      }
    }
  }

  /** A node without a leader may accept an old login, but no write of it. */
  private async intrude(): Promise<void> {
    const { world, random } = this;
    const client = this.newClient();
    for (; !world.isEnding; await client.sleep(random(150))) {
      const secret = this.revoked.filter(({ isToken }) => !isToken).at(-1);
      const shard = this.anyShard();
      if (secret === undefined || !serves(shard)) continue;
      const { era } = this;
      const login = await client.ask(shard.nodes, [['AUTH', secret.user, secret.text]], 300);
      if (isError(login, /^WRONGPASS/)) world.count('refusedLogins');
      if (!isError(login) && client.connection?.isClosed === false) {
        const write = await client.ask(shard.nodes, [['FUNCTION', 'FLUSH']], 300);
        if (!isError(write) && era === this.era && serves(shard)) throw accepted(shard, secret);
      }
      client.close();
    }
  }

  /** The guest joins, may get the ordering role, and leaves again. Its leader crashes meanwhile. */
  async visit(): Promise<void> {
    const { world, random, guest } = this;
    const client = this.newClient();
    const insist = async (shard: () => SimShard, ...words: string[]) => {
      for (;;) {
        const reply = await this.ask(client, shard(), 'TGCACHE', 'SHARD', ...words);
        if (reply !== null || (words[0] === 'JOIN' && guest.state !== null)) return String(reply);
      }
    };
    guest.heal();
    await client.sleep(random(200));
    const invitation = await insist(() => pick(random, world.shards), 'INVITE');
    world.wires.scheduler.after(random(400), () => guest.nemesis.leader?.crash(true));
    await insist(() => guest, 'JOIN', guest.name, invitation);
    if (random(2) === 0) await this.ask(client, guest, 'TGCACHE', 'SHARD', 'APPOINT');
    await client.sleep(random(200));
    if (sharingOf(guest).orderer === guest.state!.id) world.count('removedOrderers');
    await insist(() => guest, 'LEAVE');
    world.count('removedShards');
  }

  /** Call it when the shards `next` take the place of the present ones. */
  replaced(next: readonly SimShard[]): void {
    if (this.world.shards.some((shard) => next.includes(shard))) return;
    this.era++;
    [this.given, this.revoked, this.blockedIn] = [[], [], []];
    this.world.count('lossesOfAllUsers');
  }

  /** Checks the newest state of the log of this shard. */
  check(shard: SimShard): void {
    if (!serves(shard) || !this.all.includes(shard)) return;
    const has = ({ user, text, isToken }: Secret) =>
      isToken
        ? shard.machine!.clusterSetting(`token:${text}`) !== null
        : shard.machine!.clusterSetting(`user:${user}`)?.includes(hashPassword(text));
    const secret = this.revoked.find(has);
    if (secret !== undefined) throw accepted(shard, secret);
    if (this.blockedIn.includes(shard) && !blockedUsers(sharingOf(shard)).includes(outcast)) {
      throw new SimFailure('revoked logins', `the block has ended in ${shard.name}`);
    }
  }

  /** Without faults, a change succeeds. If the ordering shard has left, another is appointed. */
  async finish(): Promise<void> {
    const client = this.newClient();
    while (!(await this.changeOnce(client, 'one', 7))) {
      const { orderer } = sharingOf(this.world.shards[0]!);
      if (orderer !== this.guest.state!.id) continue;
      await this.ask(client, this.anyShard(), 'TGCACHE', 'SHARD', 'APPOINT');
    }
  }

  /** True if all shards have the same users, tokens, settings and blocks. */
  get areEqual(): boolean {
    const texts = this.world.shards.map(({ machine }) => {
      const settings = machine!.clusterSettings('');
      return String(
        settings.filter(([name]) => isSharedByShards(name) || name === 'blocked-users').sort(),
      );
    });
    return new Set(texts).size === 1;
  }
}

function accepted({ name }: SimShard, { user, text }: Secret): SimFailure {
  return new SimFailure('revoked logins', `${name} accepts ${text} of the user ${user}`);
}
