/**
 * Sends writes within TGCACHE ONCE over raw sockets, all at once, and each again until it is
 * answered: after every break, at whatever node there is.
 */

import type { TextReply as Answer } from '../../src/resp/reply.js';
import { encodeCommands } from '../../src/resp/words.js';
import { readTexts } from '../harness/read-texts.js';
import { dial, pass } from '../harness/scenario/index.js';

/** Nothing is known yet of what became of it. */
const isOpen = /^(MOVED|UNCERTAIN|TRYAGAIN|CLUSTERDOWN|LOADING) /;

/** By their numbers. */
type Open = ReadonlyMap<number, readonly string[]>;

export class RetryingClient {
  private number = 0;

  constructor(
    private readonly ports: readonly number[],
    private readonly session: string,
  ) {}

  numbered(commands: readonly (readonly string[])[]): Open {
    return new Map(commands.map((words) => [++this.number, words]));
  }

  /** Sends them and never reads an answer. Resolves when they have left. */
  async sendDeaf(port: number, open: Open): Promise<void> {
    const socket = dial({ port });
    socket.on('error', () => {});
    await new Promise<void>((resolve) => socket.write(this.textOf(open), () => resolve()));
  }

  /** The answers, in the order of the commands. */
  async answers(commands: Open): Promise<Answer[]> {
    const open = new Map(commands);
    const answers = new Map<number, Answer>();
    for (let turn = 0; open.size > 0; turn++) {
      const port = this.ports[turn % this.ports.length]!;
      await this.tryAt(port, new Map(open), (number, answer) => {
        open.delete(number);
        answers.set(number, answer);
      });
      if (open.size > 0) await pass(10);
    }
    return [...commands.keys()].map((number) => answers.get(number)!);
  }

  private textOf(open: Open): string {
    const once = ['TGCACHE', 'ONCE', this.session];
    return encodeCommands(
      [...open].map(([number, words]) => [...once, `${number}`, ...words]),
    ).toString();
  }

  /** One connection: resolves when it has ended, or when each command has heard something. */
  private tryAt(
    port: number,
    open: Open,
    take: (number: number, answer: Answer) => void,
  ): Promise<void> {
    const waiting = [...open.keys()];
    return new Promise((resolve) => {
      const socket = dial({ port });
      const hear = (answer: Answer) => {
        const number = waiting.shift()!;
        if (!(answer instanceof Error && isOpen.test(answer.message))) take(number, answer);
        if (waiting.length === 0) socket.destroy();
      };
      socket.on('data', readTexts(hear));
      socket.on('connect', () => socket.write(this.textOf(open)));
      // Told by its end.
      socket.on('error', () => {});
      socket.on('close', () => resolve());
    });
  }
}
