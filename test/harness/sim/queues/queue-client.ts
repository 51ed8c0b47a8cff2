/** A client of job queues: it has one connection at a time, to any node. */
import { Connection } from '../connection.js';
import { type Command, ErrorReply, type Reply } from '../resp.js';
import type { SimNode } from '../sim-node.js';
import type { Wires } from '../wires.js';
import { pick, type Random } from './queue-kinds.js';

const gaveUp = new ErrorReply('UNCERTAIN the client has given up');

export function isError(reply: Reply, start = /^/): reply is ErrorReply {
  return reply instanceof ErrorReply && start.test(reply.text);
}

export class QueueClient {
  connection: Connection | null = null;
  private answer: ((reply: Reply) => void) | null = null;

  constructor(
    private readonly wires: Wires,
    private readonly random: Random,
  ) {}

  /** Returns the open connection if it leads to one of these nodes, otherwise a new one. */
  connect(nodes: readonly SimNode[]): Connection {
    const { connection } = this;
    if (connection?.isClosed === false && nodes.includes(connection.node)) return connection;
    this.close();
    this.connection = new Connection(this.wires, pick(this.random, nodes));
    return this.connection;
  }

  /**
   * Sends a command or a transaction. After `patienceMs` it closes the connection, and the result
   * is UNCERTAIN.
   */
  ask(nodes: readonly SimNode[], commands: readonly Command[], patienceMs = 1000): Promise<Reply> {
    const { scheduler } = this.wires;
    const connection = this.connect(nodes);
    return new Promise((resolve) => {
      const take = (reply: Reply) => {
        this.answer = null;
        resolve(reply);
        scheduler.settled();
      };
      this.answer = take;
      connection.send([{ commands, take }]);
      if (patienceMs === Number.POSITIVE_INFINITY) return;
      scheduler.after(patienceMs, () => {
        if (this.answer === take) this.close(this.random(2) === 0);
      });
    });
  }

  /** Sends a command again until it gets a reply that is no error, or an error that is `enough`. */
  async insist(nodes: () => readonly SimNode[], command: Command, enough = /^$/): Promise<Reply> {
    for (;;) {
      const reply = await this.ask(nodes(), [command]);
      if (!isError(reply) || enough.test(reply.text)) return reply;
      await this.recover();
    }
  }

  /** Call after an error. A node that is cut off returns errors for ever. */
  async recover(): Promise<void> {
    if (this.random(4) === 0) this.close();
    await this.sleep(5);
  }

  close(resets = false): void {
    if (resets) this.connection?.reset();
    else this.connection?.close();
    this.answer?.(gaveUp);
  }

  sleep(ms: number): Promise<void> {
    const { scheduler } = this.wires;
    return new Promise((resolve) =>
      scheduler.after(ms, () => {
        resolve();
        scheduler.settled();
      }),
    );
  }
}

export function hasGivenUp(reply: Reply): boolean {
  return reply === gaveUp;
}
