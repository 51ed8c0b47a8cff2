/** Clients that write linked keys at their home, and clients that read them anywhere. */
import type { Reply } from '../../../../src/resp/reply.js';
import { SimFailure } from '../failure.js';
import type { Wires } from '../wires.js';
import { Application, checkRefusal } from './application.js';
import type { LinkedPrefix } from './prefix.js';
import type { Region } from './region.js';
import { kinds, Register } from './register.js';

export interface ClientWorld {
  readonly wires: Wires;
  readonly regions: readonly Region[];
  readonly prefixes: readonly LinkedPrefix[];
  readonly thinkMs: number;
}

abstract class Client {
  operations = 0;
  protected isStopped = false;
  protected readonly application: Application;

  constructor(
    protected readonly world: ClientWorld,
    protected readonly random: (bound: number) => number,
  ) {
    this.application = new Application(world.wires, random);
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      await this.application.sleep((this.random(1000) / 500) * this.world.thinkMs);
      if (!this.isStopped) await this.act();
    }
    this.application.close();
  }

  /** Resolves `run` when the present command is answered. */
  stop(): void {
    this.isStopped = true;
  }

  protected abstract act(): Promise<void>;
}

export class Writer extends Client {
  private readonly current = new Map<string, Register>();
  private made = 0;
  /** How often another cluster had everything in time. */
  waits = 0;

  constructor(
    private readonly name: string,
    world: ClientWorld,
    random: (bound: number) => number,
  ) {
    super(world, random);
  }

  protected async act(): Promise<void> {
    const { random, world } = this;
    const prefix = world.prefixes[random(world.prefixes.length)]!;
    if (random(12) === 0) return this.writeBriefly(prefix);
    const register = this.register(prefix);
    const { target } = prefix;
    const { words, next } = register.change();
    register.possible = next;
    const hasStayed = prefix.watch(target);
    const outcome = await this.application.ask(target, words);
    // A late command may still take effect, so no other one follows.
    if (outcome.kind === 'unknown') return this.forget(register);
    register.possible = null;
    if (outcome.kind === 'refused') {
      checkRefusal(words, outcome.text);
      if (outcome.text.startsWith('NOTHOME ')) prefix.redirect(outcome.text);
      return;
    }
    this.operations++;
    register.contents = next;
    // A cluster that has left the line returns with REPLACE.
    if (!hasStayed()) register.isExcused = true;
    if (words[0] !== 'SET') return;
    prefix.saw(target, register, register.count);
    if (random(8) === 0) await this.waitForCopy(prefix, target, register);
  }

  /** After LINK-WAIT, reads in the other cluster must return the last write too. */
  private async waitForCopy(prefix: LinkedPrefix, home: Region, register: Register): Promise<void> {
    const { regions } = this.world;
    const copy = regions[this.random(regions.length)]!;
    if (copy === home) return;
    const { endedDetours } = copy;
    const outcome = await this.application.ask(home, ['TGCACHE', 'LINK-WAIT', copy.name, '500']);
    if (outcome.kind !== 'done' || String(outcome.reply) !== '1') return;
    this.waits++;
    if (copy.endedDetours === endedDetours) prefix.saw(copy, register, register.count);
  }

  /** Writes a key that expires before the end of the run. */
  private async writeBriefly(prefix: LinkedPrefix): Promise<void> {
    const key = `${prefix.name}brief${this.random(5)}`;
    const words = ['SET', key, String(++this.made), 'PX', String(20 + this.random(1000))];
    const outcome = await this.application.ask(prefix.target, words);
    if (outcome.kind === 'refused') checkRefusal(words, outcome.text);
  }

  private register(prefix: LinkedPrefix): Register {
    const kind = kinds[this.random(kinds.length)]!;
    const place = `${prefix.name}${kind}`;
    const known = this.current.get(place);
    const isSpent = (known?.isExcused && !prefix.mayLose) || (known?.mayGoBack && !prefix.isSplit);
    if (known !== undefined && !isSpent) return known;
    const key = `${place}-${this.name}${++this.made}-`;
    const register = new Register(key, kind, prefix.mayLose, this.random);
    register.mayGoBack = prefix.isSplit;
    this.current.set(place, register);
    prefix.registers.push(register);
    return register;
  }

  private forget(register: Register): void {
    for (const [place, known] of this.current) if (known === register) this.current.delete(place);
  }
}

/** Reads strings in any cluster. Their numbers never go back. */
export class Reader extends Client {
  protected async act(): Promise<void> {
    const { random, world } = this;
    const prefix = world.prefixes[random(world.prefixes.length)]!;
    const region = world.regions[random(world.regions.length)]!;
    const strings = prefix.registers.slice(-12).filter(({ kind }) => kind === 'string');
    const register = strings[random(Math.max(1, strings.length))];
    if (register === undefined) return;
    const lowest = prefix.lowest(region, register);
    const { endedDetours } = region;
    const outcome = await this.application.ask(region, ['GET', register.key]);
    if (outcome.kind !== 'done' || outcome.reply === null) return;
    this.operations++;
    const count = Number.parseInt(String(outcome.reply), 10);
    if (region.detours > 0 || region.endedDetours > endedDetours) return;
    if (count < lowest && !register.isExcused && !register.mayGoBack) {
      const what = `${register.key} went back from ${lowest} to ${count} in ${region.name}`;
      throw new SimFailure('order', what);
    }
    prefix.saw(region, register, count);
  }
}

/** Returns a reply with texts instead of bytes. */
export function textsOf(reply: Exclude<Reply, Error>): string | null | readonly string[] {
  return Array.isArray(reply) ? reply.map(String) : reply === null ? null : String(reply);
}
