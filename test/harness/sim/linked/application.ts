/** Simulated applications: connections to any node of a cluster, and what their answers mean. */
import { LinkConnection } from '../../../../src/features/links/link-connection.js';
import type { Reply } from '../../../../src/resp/reply.js';
import { SimFailure } from '../failure.js';
import { clientPort } from '../node-config.js';
import type { SimNode } from '../sim-node.js';
import type { Endpoint, Wires } from '../wires.js';

/** The errors after which a command certainly had no effect. */
const refusals = /^(TRYAGAIN|MOVED|CLUSTERDOWN|LOADING|OOM|NOTHOME|ERR unknown command)/;

export type Outcome =
  | { readonly kind: 'done'; readonly reply: Exclude<Reply, Error> }
  | { readonly kind: 'refused'; readonly text: string }
  | { readonly kind: 'unknown' };

/** The nodes of a cluster that an application may use. */
export interface Cluster {
  readonly nodes: readonly SimNode[];
}

export class Application {
  private connection: LinkConnection | null = null;
  private cluster: Cluster | null = null;
  private readonly endpoint: Endpoint;
  private next = 0;

  constructor(
    private readonly wires: Wires,
    private readonly random: (bound: number) => number,
  ) {
    const { scheduler } = wires;
    const enter = (run: () => void) => {
      try {
        run();
      } catch (error) {
        scheduler.fail(error);
      }
    };
    this.endpoint = { region: 'app', enter };
  }

  /** Sends a command to any node of the cluster, and gives up after `patienceMs`. */
  async ask(cluster: Cluster, words: readonly string[], patienceMs = 1000): Promise<Outcome> {
    const connection = this.connectionTo(cluster);
    let isLate = false;
    const cancel = this.after(patienceMs, () => {
      isLate = true;
      connection.close();
    });
    const reply = await connection.ask(...words);
    cancel();
    if (!(reply instanceof Error)) return { kind: 'done', reply };
    if (connection.isClosed || isLate) {
      this.close();
      return { kind: 'unknown' };
    }
    if (reply.message.startsWith('UNCERTAIN ')) return { kind: 'unknown' };
    if (this.random(4) === 0) this.close();
    return { kind: 'refused', text: reply.message };
  }

  /** The id of the node to which the last command was sent. */
  get node(): string {
    return this.cluster!.nodes[this.next]!.id;
  }

  close(): void {
    this.connection?.close();
    this.connection = null;
  }

  private connectionTo(cluster: Cluster): LinkConnection {
    if (cluster !== this.cluster || this.connection?.isClosed === true) this.close();
    if (this.connection !== null) return this.connection;
    this.cluster = cluster;
    const { nodes } = cluster;
    this.next = this.random(nodes.length);
    const clock = { after: (ms: number, run: () => void) => this.after(ms, run) };
    const { endpoint, wires } = this;
    const parts = { clock, connect: wires.networkOf(endpoint).connect };
    const address = { host: nodes[this.next]!.id, port: clientPort };
    this.connection = LinkConnection.open(address, null, parts);
    return this.connection;
  }

  private after(ms: number, run: () => void): () => void {
    const { scheduler } = this.wires;
    let isOver = false;
    scheduler.after(ms, () => {
      if (isOver) return;
      run();
      scheduler.settled();
    });
    return () => {
      isOver = true;
    };
  }

  async sleep(ms: number): Promise<void> {
    await new Promise<void>((resolve) => this.after(ms, resolve));
  }
}

/** Throws if a command that is always valid was refused for a reason that should not exist. */
export function checkRefusal(words: readonly string[], text: string): void {
  if (refusals.test(text)) return;
  throw new SimFailure('replies', `${words.slice(0, 3).join(' ')}: ${text}`);
}
