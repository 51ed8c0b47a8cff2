/**
 * An administrator replaces the password and the keys of one user again and again, at any node, and
 * sometimes deletes it. At each node a client of that user tries the newest and earlier grants.
 * docs/operate/access.md promises that an acknowledged change applies to all logins, writes and
 * linearizable reads at every node. A node without a leader may accept an old login, but must not
 * run such a command for it.
 */
import { Connection } from './connection.js';
import { SimFailure } from './failure.js';
import { meaningOf } from './refusals.js';
import { transaction } from './requests.js';
import { type Command, ErrorReply, type Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { SimNode } from './sim-node.js';
import type { Recovered, WorkloadOptions } from './workload.js';

/** One ACL SETUSER. Its name is the password, and the prefix of the keys that it allows. */
interface Grant {
  readonly name: string;
  /** A grant whose outcome is unknown stays `sent`, because it may take effect at any time. */
  state: 'sent' | 'acknowledged' | 'revoked';
}

const user = 'app';
/** The prefix of the keys that each grant allows. */
const common = 'common';
const denials = /^(NOPERM|WRONGPASS|NOAUTH) |^ERR The user executing/;
const callScript = 'return redis.call(unpack(ARGV))';

export class UserClients extends RoamingWorkload {
  private readonly grants: Grant[] = [];
  private readonly clients: readonly UserClient[];
  private readonly counts = { allowed: 0, denied: 0 };

  constructor(options: WorkloadOptions) {
    super(options);
    this.clients = options.nodes.map((node) => new UserClient(options, node, this.counts));
    this.repeat(250, () => this.change());
    for (const client of this.clients) {
      this.repeat(120, () => client.use(this.grants.at(-1 - options.random(3))));
    }
  }

  /** Finds writes that took effect although their clients got an error or no reply. */
  async finish(cluster: Recovered) {
    const keys = (await cluster.ask(['keys', '*:forbidden'])) as readonly string[];
    if (keys.length > 0) throw new SimFailure('users', `${keys} was written without the right`);
    return this.counts;
  }

  private repeat(pauseMsMax: number, act: () => void): void {
    const { scheduler, random } = this.options;
    scheduler.after(1 + random(pauseMsMax), () => {
      if (this.stopped) return;
      act();
      this.repeat(pauseMsMax, act);
    });
  }

  private change(): void {
    const { grants } = this;
    const { random } = this.options;
    const replaced = grants.filter(({ state }) => state === 'acknowledged');
    const grant: Grant | null =
      random(8) === 0 ? null : { name: `g${grants.length}`, state: 'sent' };
    if (grant !== null) grants.push(grant);
    const command = grant === null ? ['acl', 'deluser', user] : setUser(grant);
    this.pool.ask(this.randomNode(), command, (reply) => {
      if (reply instanceof ErrorReply) {
        const isRefused = meaningOf(reply) === 'refused';
        if (isRefused && grant !== null) grant.state = 'revoked';
        return;
      }
      if (grant !== null) grant.state = 'acknowledged';
      for (const earlier of replaced) earlier.state = 'revoked';
      // Some nodes have not applied the change yet.
      if (!this.stopped) for (const client of this.clients) client.use(replaced.at(-1) ?? grant);
    });
  }
}

function setUser({ name }: Grant): Command {
  return ['acl', 'setuser', user, 'reset', 'on', `>${name}`, `~${name}:*`, `~${common}:*`, '+@all'];
}

class UserClient {
  private connection: Connection | null = null;

  constructor(
    private readonly options: WorkloadOptions,
    private readonly node: SimNode,
    private readonly counts: { allowed: number; denied: number },
  ) {}

  /** Uses the keys of the grant on the open connection, or its password on a new one. */
  use(grant: Grant | null | undefined): void {
    const { connection } = this;
    if (grant === null || grant === undefined || !this.node.up) return;
    const isRevoked = grant.state === 'revoked';
    if (connection === null || connection.isClosed) this.logIn(grant, isRevoked);
    else if (!connection.isIdle) return;
    else if (this.options.random(4) === 0) this.logIn(grant, isRevoked);
    else this.access(connection, grant.name, isRevoked);
  }

  private logIn({ name }: Grant, isRevoked: boolean): void {
    const connection = new Connection(this.options.wires, this.node);
    connection.ask(['auth', user, name], (reply) => {
      if (!this.isAllowed(reply)) return connection.close();
      this.access(connection, common, isRevoked, () => {
        if (isRevoked) return connection.close();
        this.connection?.close();
        this.connection = connection;
      });
    });
  }

  private access(connection: Connection, prefix: string, isRevoked: boolean, then = () => {}) {
    const { random } = this.options;
    const key = `${prefix}:${isRevoked ? 'forbidden' : 'allowed'}`;
    const isRead = random(2) === 0;
    const command = isRead ? ['get', key] : ['set', key, 'v'];
    const script = [isRead ? 'eval_ro' : 'eval', callScript, '0', ...command];
    const commands = [[command], [command], [script], transaction(command)][random(4)]!;
    const take = (reply: Reply) => {
      if (this.isAllowed(Array.isArray(reply) ? reply[0] : reply)) {
        const what = `${this.node.id} ran ${commands.flat().join(' ')} with a revoked grant`;
        if (isRevoked) throw new SimFailure('users', what);
        this.counts.allowed++;
      }
      then();
    };
    connection.send([{ commands, take }]);
  }

  private isAllowed(reply: Reply): boolean {
    if (!(reply instanceof ErrorReply)) return true;
    if (denials.test(reply.text)) this.counts.denied++;
    else meaningOf(reply);
    return false;
  }
}
