/** A client of a test, which sends commands or any bytes. Texts have one character per byte. */

import type { Socket } from 'node:net';
import { moduleNames } from '../../../src/server/commands/modules.js';
import { type Reply, readReply } from '../conformance/resp-pipe.js';

/** A reply. Maps are arrays in which keys and values alternate. */
export type Value = string | number | boolean | null | Error | Value[];

export function encode(...words: readonly (string | number)[]): string {
  const parts = words.map(String).map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*${words.length}\r\n${parts.join('')}`;
}

function decoded({ raw, elements }: Reply): Value {
  if (elements !== null) return elements.map(decoded);
  const line = raw.slice(1, raw.indexOf('\r\n'));
  if (raw[0] === '-') return new Error(line);
  if (raw[0] === ':') return Number(line);
  if (raw[0] === '#') return line === 't';
  if (raw[0] === '_' || /^[$*]-1/.test(raw)) return null;
  if (raw[0] === '$') return raw.slice(line.length + 3, -2);
  // A verbatim string begins with its format, such as "txt:".
  return raw[0] === '=' ? raw.slice(line.length + 7, -2) : line;
}

export class Client {
  /** The bytes that have arrived and were not taken yet. */
  received = '';
  closed = false;
  /** Why the connection broke. Null if it is open or was closed in order. */
  error: Error | null = null;
  /** The push messages of RESP3 that came before or between the replies to call(). */
  readonly pushes: Value[] = [];
  private readonly calls: { resolve(reply: Value): void; reject(error: Error): void }[] = [];
  /** True if all input is taken as replies, which is the case after call() until send(). */
  private parses = false;
  private wakes: (() => void)[] = [];

  private constructor(readonly socket: Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.received += chunk.toString('latin1');
      this.changed();
    });
    socket.on('error', (error) => {
      this.error = error;
    });
    socket.on('close', () => {
      this.closed = true;
      this.changed();
    });
  }

  /** Resolves when the socket is connected. */
  static async on(socket: Socket): Promise<Client> {
    const client = new Client(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return client;
  }

  /** Sends a command and returns its reply. Rejects if that is an error, or does not come. */
  async call(...words: readonly (string | number)[]): Promise<Value> {
    const reply = await this.reply(...words);
    if (reply instanceof Error) throw reply;
    return reply;
  }

  /** Sends a command and returns its reply, which may be an error. */
  async reply(...words: readonly (string | number)[]): Promise<Value> {
    return (await this.pipeline([words]))[0]!;
  }

  /** Sends commands in one piece and returns their replies, including errors. */
  pipeline(commands: readonly (readonly (string | number)[])[]): Promise<Value[]> {
    this.parses = true;
    const replies = commands.map(
      () => new Promise<Value>((resolve, reject) => this.calls.push({ resolve, reject })),
    );
    if (this.closed) this.changed();
    else this.socket.write(commands.map((words) => encode(...words)).join(''), 'latin1');
    return Promise.all(replies);
  }

  /** Sends any bytes. Read what comes back with take() or rest(). */
  send(text: string): void {
    this.parses = this.calls.length > 0;
    this.socket.write(text, 'latin1');
  }

  /** Sends any bytes, and returns the next `replyBytes` that arrive. */
  ask(text: string, replyBytes: number): Promise<string> {
    this.send(text);
    return this.take(replyBytes);
  }

  async take(bytes: number): Promise<string> {
    await this.until(() => this.received.length >= bytes);
    const taken = this.received.slice(0, bytes);
    this.received = this.received.slice(bytes);
    return taken;
  }

  /** Returns everything until the connection is closed. */
  async rest(): Promise<string> {
    await this.until(() => this.closed);
    return this.received;
  }

  /** Waits until the condition holds after something has arrived. Rejects if nothing more can. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.closed) throw this.closedError();
      await new Promise<void>((resolve) => this.wakes.push(resolve));
    }
  }

  close(): void {
    this.socket.destroy();
  }

  private changed(): void {
    if (this.parses) this.takeReplies();
    if (this.closed) for (const call of this.calls.splice(0)) call.reject(this.closedError());
    const { wakes } = this;
    this.wakes = [];
    for (const wake of wakes) wake();
  }

  private takeReplies(): void {
    let at = 0;
    while (this.calls.length > 0 || this.received[at] === '>') {
      const next = readReply(this.received, at);
      if (next === null) break;
      if (next.reply.raw[0] === '>') this.pushes.push(decoded(next.reply));
      else this.calls.shift()!.resolve(decoded(next.reply));
      at = next.end;
    }
    this.received = this.received.slice(at);
  }

  private closedError(): Error {
    const last = JSON.stringify(this.received.slice(-200));
    return new Error(`the connection was closed after ${last}`, { cause: this.error });
  }
}

const moduleEnd = '$3\r\nver\r\n:80000\r\n$4\r\npath\r\n$0\r\n\r\n$4\r\nargs\r\n*0\r\n';
/** The end of the reply to HELLO, in both protocols. */
export const helloEnd = `${moduleNames.at(-1)}\r\n${moduleEnd}`;
