/**
 * Random commands whose replies were recorded from a server that the tests can't install. Each file
 * in cases/ has one JSON line per command: its words, followed by its reply.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Prng } from '../../../../src/statemachine/bytes/prng.js';
import type { Command, Reply, RespPipe } from '../resp-pipe.js';

export class Draw {
  private readonly prng = new Prng();

  constructor(seed: number) {
    this.prng.seed(seed);
  }

  below(end: number): number {
    return this.prng.next() % end;
  }

  pick<T>(from: readonly T[]): T {
    return from[this.below(from.length)]!;
  }

  /** Returns from `least` to `most` results of `make`. */
  several<T>(least: number, most: number, make: () => T): T[] {
    return Array.from({ length: least + this.below(most - least + 1) }, make);
  }

  /** Usually picks one of `good`, and now and then one of `bad`. */
  mostly<T>(good: readonly T[], bad: readonly T[]): T {
    return this.pick(this.below(25) === 0 ? bad : good);
  }
}

export interface CaseSet {
  /** Returns a sequence for an empty server. It should end by reading all that it has written. */
  commands(draw: Draw): Command[];
  /** Returns the part of a reply that must be equal. The default is all of it. */
  comparable?(command: Command, reply: Reply): string;
  /** Set if the replies only have to match in RESP2. */
  readonly isResp2Only?: true;
}

export type Exchange = readonly [command: Command, reply: string];

/** Returns a seed's commands. They first reset the server, and odd seeds then switch to RESP3. */
export function commandsOfSeed(set: CaseSet, seed: number): Command[] {
  const hello = seed % 2 === 1 && !set.isResp2Only ? [['HELLO', '3']] : [];
  return [['RESET'], ['FLUSHALL'], ...hello, ...set.commands(new Draw(seed))];
}

export async function exchange(
  set: CaseSet,
  pipe: RespPipe,
  commands: readonly Command[],
): Promise<Exchange[]> {
  return (await pipe.ask(commands)).map((reply, at) => {
    const command = commands[at]!;
    if (command[0] === 'HELLO') return [command, ''];
    return [command, set.comparable?.(command, reply) ?? reply.raw];
  });
}

const fileOf = (name: string) =>
  path.resolve(`test/harness/conformance/recorded/cases/${name}.txt`);

export function saveCases(name: string, exchanges: readonly Exchange[]): void {
  const lines = exchanges.map(([command, reply]) => `${JSON.stringify([...command, reply])}\n`);
  writeFileSync(fileOf(name), lines.join(''));
}

export function loadCases(name: string): Exchange[] {
  const lines = readFileSync(fileOf(name), 'utf8').trimEnd().split('\n');
  return lines.map((line) => {
    const words = JSON.parse(line) as string[];
    return [words.slice(0, -1), words.at(-1)!];
  });
}
