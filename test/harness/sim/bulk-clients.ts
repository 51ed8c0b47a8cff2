/**
 * Clients that need more memory than a tiny `maxmemory-clients` has. They send long commands,
 * transactions and pipelines in pieces, and some write everything before they read. Others stop for
 * ever in the middle, never read, or leave. Each of the first kind must get all its replies, and in
 * the end the budget must be empty.
 */
import { readReply } from '../conformance/resp-pipe.js';
import { SimFailure } from './failure.js';
import { clientPort } from './node-config.js';
import { type Command, decode, ErrorReply, encode, type Reply } from './resp.js';
import type { SimNode } from './sim-node.js';
import type { SimSocket } from './sim-socket.js';
import type { Recovered, Workload, WorkloadOptions } from './workload.js';

const patient = ['reads', 'writes first', 'writes first', 'ends its side'] as const;
const careless = ['stops sending', 'never reads', 'resets', 'subscribes'] as const;
const manners = [...patient, ...careless];
type Manner = (typeof manners)[number];

const value = 'v'.repeat(1500);
const longText = 'e'.repeat(30_000);
const channel = 'bulk';
/** The buffers of the network are small, so that a side that does not read soon stops the other. */
const windowBytes = 16 * 1024;
const clientsMax = 14;
/** Each client that has stopped takes one turn of about a second from those that wait. */
const answersMs = 30_000;

class BulkClient {
  readonly socket: SimSocket;
  private answered = 0;
  private unparsed = '';
  private isEnded = false;

  constructor(
    private readonly options: WorkloadOptions,
    readonly node: SimNode,
    readonly manner: Manner,
    private readonly commands: readonly Command[],
  ) {
    const { wires, scheduler, random } = options;
    const network = wires.networkOf({ region: 'clients', enter: (run) => run() });
    const socket = network.connect({ host: node.id, port: clientPort }) as unknown as SimSocket;
    this.socket = socket;
    socket.windowBytes = windowBytes;
    for (const event of ['end', 'error']) {
      socket.on(event, () => {
        this.isEnded = true;
      });
    }
    if (manner === 'reads' || manner === 'ends its side') this.read();
    if (manner === 'resets') scheduler.after(random(300), () => socket.resetAndDestroy());
    const text = commands.map(encode).join('');
    const sent = manner === 'stops sending' ? text.slice(0, random(text.length)) : text;
    this.send(sent, Math.ceil(text.length / (1 + random(8))));
  }

  /** Faults end connections, and so do redirects that a client does not follow. */
  get isWaiting(): boolean {
    return patient.some((each) => each === this.manner) && !this.isEnded && !this.isAnswered;
  }

  get isAnswered(): boolean {
    return this.answered === this.commands.length;
  }

  toString(): string {
    const { node, manner, answered, commands } = this;
    return `one at ${node.id} that ${manner} has ${answered} of ${commands.length} replies`;
  }

  private send(text: string, pieceBytes: number): void {
    const { scheduler, random } = this.options;
    if (this.socket.destroyed || this.isEnded) return;
    if (text !== '') {
      this.socket.write(text.slice(0, pieceBytes), 'latin1', () =>
        scheduler.after(random(10), () => this.send(text.slice(pieceBytes), pieceBytes)),
      );
    } else if (this.manner === 'writes first') this.read();
    else if (this.manner === 'ends its side') this.socket.end();
  }

  private read(): void {
    this.socket.on('data', (bytes: Buffer) => {
      const text = this.unparsed + bytes.toString('latin1');
      let at = 0;
      for (let next = readReply(text, 0); next !== null; next = readReply(text, at)) {
        this.check(decode(next.reply));
        at = next.end;
      }
      this.unparsed = text.slice(at);
    });
  }

  private check(reply: Reply): void {
    const command = this.commands[this.answered++];
    if (command !== undefined && (reply instanceof ErrorReply || fits(command, reply))) return;
    const text = `${command?.[0]} was answered ${JSON.stringify(reply).slice(0, 100)}`;
    this.options.scheduler.fail(new SimFailure('replies', text));
  }
}

function fits([name, ...args]: Command, reply: Reply): boolean {
  if (name === 'ECHO') return reply === args[0];
  if (name === 'SET' || name === 'MULTI') return reply === 'OK' || reply === 'QUEUED';
  if (name === 'PUBLISH') return /^\d+$/.test(String(reply));
  if (!Array.isArray(reply)) return false;
  if (name === 'EXEC') return reply.every((each) => each === 'OK');
  return reply.length === args.length && reply.every((each) => each === null || each === value);
}

export class BulkClients implements Workload {
  private readonly clients: BulkClient[] = [];
  private nodes: readonly SimNode[];
  private isStopped = false;
  private waits = 0;

  constructor(private readonly options: WorkloadOptions) {
    this.nodes = options.nodes;
    options.scheduler.after(400 + options.random(2000), () => this.act());
  }

  moveTo(nodes: readonly SimNode[]): void {
    this.nodes = nodes;
  }

  stop(): void {
    this.isStopped = true;
  }

  private act(): void {
    const { scheduler, random } = this.options;
    if (this.isStopped || this.clients.length === clientsMax) return;
    // Clients meet at two nodes, so that they compete for memory.
    const node = this.nodes[random(Math.min(2, this.nodes.length))]!;
    const manner = manners[random(manners.length)]!;
    const commands =
      manner === 'subscribes'
        ? [['SUBSCRIBE', channel]]
        : Array.from({ length: 1 + random(4) }, () => this.someCommands()).flat();
    this.clients.push(new BulkClient(this.options, node, manner, commands));
    this.waits += node.server?.budget.waitingCount ?? 0;
    scheduler.after(random(4) === 0 ? random(300) : random(10), () => this.act());
  }

  private someCommands(): Command[] {
    const { random } = this.options;
    const some = (most: number, command: Command) => Array<Command>(1 + random(most)).fill(command);
    const set = ['SET', 'bulk', value];
    switch (random(5)) {
      case 0:
        return some(4, set);
      case 1:
        return [['MULTI'], ...some(3, set), ['EXEC']];
      case 2:
        return some(6, ['MGET', ...Array<string>(1 + random(60)).fill('bulk')]);
      case 3:
        return some(6, ['PUBLISH', channel, longText.slice(random(longText.length))]);
      default:
        return some(8, ['ECHO', `${random(1000)}${longText}`]);
    }
  }

  async finish(cluster: Recovered): Promise<Readonly<Record<string, number>>> {
    const { clients, nodes } = this;
    const waiting = () => clients.filter((each) => each.isWaiting && nodes.includes(each.node));
    if (!(await cluster.waitFor(answersMs, () => waiting().length === 0))) {
      throw new SimFailure('budget', `clients wait for ever: ${waiting().join('; ')}`);
    }
    for (const { socket } of clients) socket.resetAndDestroy();
    const used = () => nodes.map(({ server }) => server?.budget.usedBytes ?? 0);
    if (!(await cluster.waitFor(answersMs, () => used().every((bytes) => bytes === 0)))) {
      throw new SimFailure('budget', `idle nodes still count ${used().join(', ')} bytes`);
    }
    return {
      bulkClientsAnswered: clients.filter(({ isAnswered }) => isAnswered).length,
      waitsForMemory: this.waits,
      evictedClients: nodes.reduce(
        (sum, { server }) => sum + (server?.stats.evictedClients ?? 0),
        0,
      ),
    };
  }
}
