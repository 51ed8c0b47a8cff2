/** The connection of a simulated client to the server of a node. It speaks RESP2 or RESP3. */
import type { Socket } from 'node:net';
import { readReply } from '../conformance/resp-pipe.js';
import { SimFailure } from './failure.js';
import { clientPort } from './node-config.js';
import { type Command, decode, ErrorReply, encode, type Reply } from './resp.js';
import type { SimNode } from './sim-node.js';
import type { Wires } from './wires.js';

export interface Question {
  /** One command, or a transaction from MULTI to EXEC. */
  readonly commands: readonly Command[];
  /** Receives the reply of the last command, or the error for which EXEC was aborted. */
  readonly take: (reply: Reply) => void;
}

/** The answers to open questions when a connection ends. They mean what such errors always do. */
const refused = new ErrorReply('TRYAGAIN the connection was refused');
const lost = new ErrorReply('UNCERTAIN the connection was closed');
/** Captures the error of EXEC itself, if it was refused. */
const aborted = /^EXECABORT Transaction discarded because(?: of: (.*))?/;

export class Connection {
  isClosed = false;
  onPush: (message: readonly Reply[]) => void = (message) => {
    throw new SimFailure('replies', `an unexpected push: ${JSON.stringify(message)}`);
  };
  private readonly socket: Socket;
  private readonly open: Question[] = [];
  /** The replies to the first open question so far. */
  private replies: Reply[] = [];
  private unparsed = '';

  constructor(
    private readonly wires: Wires,
    readonly node: SimNode,
  ) {
    const endpoint = { region: 'clients', enter: (run: () => void) => run() };
    const socket = wires.networkOf(endpoint).connect({ host: node.id, port: clientPort });
    this.socket = socket;
    socket.on('data', (bytes: Buffer) => this.checked(() => this.receive(bytes)));
    socket.on('end', () => this.checked(() => this.end(lost)));
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      this.checked(() => this.end(code === 'ECONNREFUSED' ? refused : lost)),
    );
  }

  get isIdle(): boolean {
    return this.open.length === 0;
  }

  /** The port of the client, by which the node knows it. */
  get port(): number {
    return this.socket.localPort!;
  }

  /** Sends the commands of all questions in one piece. */
  send(questions: readonly Question[]): void {
    this.open.push(...questions);
    const text = questions.flatMap(({ commands }) => commands.map(encode)).join('');
    this.socket.write(text, 'latin1');
  }

  ask(command: Command, take: Question['take']): void {
    this.send([{ commands: [command], take }]);
  }

  /** Tells the node that no more commands follow. It may still answer the open questions. */
  leave(): void {
    this.socket.end();
  }

  /** Open questions get no answer. */
  close(): void {
    this.isClosed = true;
    this.socket.destroy();
  }

  /** Closes the connection with a reset. */
  reset(): void {
    this.isClosed = true;
    this.socket.resetAndDestroy();
  }

  private end(answer: ErrorReply): void {
    this.close();
    for (const { take } of this.open.splice(0)) take(answer);
  }

  /** Streams emit some events outside of the scheduler, which must still learn of a failure. */
  private checked(run: () => void): void {
    try {
      if (!this.isClosed) run();
    } catch (error) {
      this.wires.scheduler.fail(error);
    }
  }

  private receive(bytes: Buffer): void {
    const text = this.unparsed + bytes.toString('latin1');
    let at = 0;
    for (let next = readReply(text, 0); next !== null; next = readReply(text, at)) {
      this.wires.scheduler.trace(next.end - at);
      const reply = decode(next.reply);
      if (text[at] === '>') this.onPush(reply as readonly Reply[]);
      else this.answer(reply);
      if (this.isClosed) return;
      at = next.end;
    }
    this.unparsed = text.slice(at);
  }

  private answer(reply: Reply): void {
    const [question] = this.open;
    if (question === undefined) {
      throw new SimFailure('replies', `a reply without a request: ${JSON.stringify(reply)}`);
    }
    const { replies } = this;
    if (replies.push(reply) < question.commands.length) return;
    this.replies = [];
    this.open.shift();
    // A shard looks up a numbered EXEC in its session, even if the slot has left.
    const isLookedUp =
      question.commands.at(-1)![1] === 'ONCE' &&
      replies.some((each) => each instanceof ErrorReply && each.text.startsWith('MOVED ')) &&
      !(reply instanceof ErrorReply && aborted.test(reply.text));
    question.take(replies.length === 1 || isLookedUp ? reply : outcomeOfTransaction(replies));
  }
}

function outcomeOfTransaction(replies: readonly Reply[]): Reply {
  const queued = replies.slice(1, -1);
  const exec = replies.at(-1)!;
  const abort = exec instanceof ErrorReply ? aborted.exec(exec.text) : null;
  const refusal = queued.find((reply) => reply !== 'QUEUED');
  if (replies[0] === 'OK' && refusal === undefined) {
    return abort?.[1] === undefined ? exec : new ErrorReply(abort[1]);
  }
  if (replies[0] === 'OK' && refusal instanceof ErrorReply && abort !== null) return refusal;
  if (replies.every((reply) => reply instanceof ErrorReply && reply.text.includes('NOAUTH '))) {
    return replies[0]!;
  }
  throw new SimFailure('replies', `a transaction was answered ${JSON.stringify(replies)}`);
}

/** Gives each question a connection of its own, so that none waits for another. */
export class ConnectionPool {
  private connections: Connection[] = [];

  constructor(private readonly wires: Wires) {}

  send(node: SimNode, question: Question): void {
    this.connections = this.connections.filter(({ isClosed }) => !isClosed);
    let connection = this.connections.find((one) => one.node === node && one.isIdle);
    if (connection === undefined) {
      connection = new Connection(this.wires, node);
      this.connections.push(connection);
    }
    connection.send([question]);
  }

  ask(node: SimNode, command: Command, take: Question['take']): void {
    this.send(node, { commands: [command], take });
  }
}
