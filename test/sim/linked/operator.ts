/** Sets up the links, and strikes with the faults of a seed: also what operators do with links. */
import { SimFailure } from '../failure.js';
import type { SimNode } from '../sim-node.js';
import type { Wires } from '../wires.js';
import { Application, checkRefusal, type Outcome } from './application.js';
import type { LinkedFault } from './linked-profile.js';
import type { LinkedPrefix } from './prefix.js';
import type { Region } from './region.js';

export interface OperatorWorld {
  readonly wires: Wires;
  readonly regions: readonly Region[];
  readonly prefixes: readonly LinkedPrefix[];
  readonly isMesh: boolean;
  readonly random: (bound: number) => number;
}

/** Errors that mean that a command of an operator does not fit the present state. */
const unfitting = /^ERR (the home |no link has|no cluster|the cluster|there is no link|the link )/;

/** Another cluster was asked, and the connection to it broke. */
const unreached = /^ERR \w+:2: /;

export class Operator {
  readonly met: Record<string, number> = {};
  /** Prefixes whose home may still move because of a command whose result is unknown. */
  private readonly moving = new Set<LinkedPrefix>();
  /** The links that are removed, until they are added again. */
  private readonly removed = new Set<readonly [region: Region, source: Region]>();
  private isOver = false;
  private readonly strikes: Promise<void>[] = [];

  constructor(private readonly world: OperatorWorld) {}

  /** Sends a command once, with a connection of its own. */
  private async ask(region: Region, ...words: readonly string[]): Promise<Outcome> {
    const application = new Application(this.world.wires, this.world.random);
    const outcome = await application.ask(region, words, 5000);
    application.close();
    if (outcome.kind !== 'refused') return outcome;
    if (unreached.test(outcome.text)) return { kind: 'unknown' };
    if (!unfitting.test(outcome.text)) checkRefusal(words, outcome.text);
    return outcome;
  }

  /** Sends a command until it is done. */
  async insist(region: Region, ...words: readonly string[]): Promise<void> {
    while ((await this.ask(region, ...words)).kind !== 'done') await this.sleep(20);
  }

  private sleep(ms: number): Promise<void> {
    return new Application(this.world.wires, this.world.random).sleep(ms);
  }

  // Links

  /** The clusters from which this one has links. */
  private sourcesOf(region: Region): readonly Region[] {
    const { regions, isMesh } = this.world;
    const before = regions[(regions.indexOf(region) + regions.length - 1) % regions.length]!;
    return isMesh ? regions.filter((each) => each !== region) : [before];
  }

  /** Links all clusters. Each prefix begins at its home, so that all learn where it is. */
  async link(): Promise<void> {
    const { regions, prefixes } = this.world;
    for (const [nth, { name, target }] of prefixes.entries()) {
      for (let step = 1; step <= regions.length; step++) {
        const region = regions[(regions.indexOf(target) + step) % regions.length]!;
        const sources = this.sourcesOf(region);
        const first = sources.filter((each) => each === target);
        for (const source of [...first, ...sources.filter((each) => each !== target)]) {
          await this.addLink(region, source, prefixes.slice(0, nth + 1));
          while (region.homes.get(name)?.home !== target.name) await this.sleep(10);
        }
      }
    }
  }

  private addLink(
    region: Region,
    source: Region,
    prefixes: readonly LinkedPrefix[] = this.world.prefixes,
  ): Promise<void> {
    const servers = source.nodes.map(({ id }) => `${id}:2`).join(',');
    const linked = prefixes.flatMap(({ name }) => ['PREFIX', name]);
    const words = ['ADD', source.name, servers, 'AS', region.name, ...linked, 'REPLACE'];
    return this.insist(region, 'TGCACHE', 'LINK', ...words);
  }

  /** A link that is added again stays paused, and another fault may remove it before it resumes. */
  private async restoreLink(region: Region, source: Region): Promise<void> {
    do await this.addLink(region, source);
    while ((await this.ask(region, 'TGCACHE', 'LINK', 'RESUME', source.name)).kind !== 'done');
  }

  /** Ends all faults, and makes links that were paused or removed work again. */
  async heal(): Promise<void> {
    const { regions, wires } = this.world;
    this.isOver = true;
    for (const one of regions) {
      one.heal();
      for (const other of regions) wires.heal(one.name, other.name);
    }
    // A command that is still in progress could pause a link again.
    await Promise.all(this.strikes);
    for (const region of regions) {
      for (const source of this.sourcesOf(region)) await this.restoreLink(region, source);
    }
  }

  // Faults

  plan(faults: readonly LinkedFault[]): void {
    const { scheduler } = this.world.wires;
    const beganMs = scheduler.now;
    for (const fault of faults) {
      scheduler.at(beganMs + fault.atMs, () => {
        this.met[fault.kind] = (this.met[fault.kind] ?? 0) + 1;
        const done = this.strike(fault);
        done.catch((error: unknown) => scheduler.fail(error));
        this.strikes.push(done);
        scheduler.settled();
      });
    }
  }

  private later(ms: number, run: () => void): void {
    this.world.wires.scheduler.after(ms, () => {
      if (!this.isOver) run();
    });
  }

  private async strike(fault: LinkedFault): Promise<void> {
    const { regions, prefixes, wires } = this.world;
    const region = regions[fault.region]!;
    const other = regions[fault.other]!;
    const node = region.nodes[fault.node % region.nodes.length]!;
    const leader = region.leader ?? node;
    const prefix = prefixes[fault.prefix]!;
    switch (fault.kind) {
      case 'cut':
        return this.cut(region, other, fault);
      case 'reset':
        return wires.reset(region.name, other.name);
      case 'crash':
        return this.crash([node], fault);
      case 'crash-leader':
        return this.crash([leader], fault);
      case 'crash-region':
        return this.crash(region.nodes, fault);
      case 'stop':
        node.stopGently();
        return this.later(fault.forMs + 300, () => node.start());
      case 'pause-leader':
        leader.pause();
        return this.later(fault.forMs, () => leader.resume());
      case 'isolate-leader':
        return this.isolate(region, leader, fault);
      case 'move':
        return this.move(prefix, region, other);
      case 'force':
        return this.force(prefix, region);
      case 'flush':
        return this.flush(region);
      case 'pause-link':
      case 'copy-link':
      case 'remove-link':
        return this.changeLink(region, fault);
    }
  }

  private cut(one: Region, other: Region, { amount, forMs }: LinkedFault): void {
    const { wires } = this.world;
    if (one === other) return;
    wires.cut(one.name, other.name);
    if (amount % 3 > 0) wires.cut(other.name, one.name);
    this.later(forMs, () => {
      wires.heal(one.name, other.name);
      wires.heal(other.name, one.name);
    });
  }

  private crash(nodes: readonly SimNode[], { amount, forMs }: LinkedFault): void {
    for (const node of nodes) {
      node.crash(amount % 2 === 0);
      this.later(forMs / 2, () => node.start());
    }
  }

  private isolate({ nodes, network }: Region, leader: SimNode, { forMs }: LinkedFault): void {
    for (const { id } of nodes) {
      if (id === leader.id) continue;
      network.cut(id, leader.id);
      network.cut(leader.id, id);
      this.later(forMs, () => {
        network.heal(id, leader.id);
        network.heal(leader.id, id);
      });
    }
  }

  private async move(prefix: LinkedPrefix, to: Region, asked: Region): Promise<void> {
    if (prefix.forced !== null) return;
    const wasMoving = this.moving.has(prefix);
    this.moving.add(prefix);
    const words = ['TGCACHE', 'LINK', 'HOME', prefix.name, to.name];
    const { kind } = await this.ask(asked, ...words);
    if (kind !== 'unknown' && !wasMoving) this.moving.delete(prefix);
  }

  /** Only if no other move is in progress, as then both may take effect. */
  private async force(prefix: LinkedPrefix, to: Region): Promise<void> {
    const isHome = to.homes.get(prefix.name)?.home === to.name;
    if (isHome || prefix.forced !== null || !prefix.isSettled || this.moving.has(prefix)) return;
    prefix.forced = to;
    prefix.target = to;
    prefix.losing++;
    prefix.excuse();
    const words = ['HOME', prefix.name, to.name, 'FORCE', 'INCOMPLETE'];
    await this.insist(to, 'TGCACHE', 'LINK', ...words);
    prefix.losing--;
  }

  private async flush(region: Region): Promise<void> {
    const { prefixes } = this.world;
    for (const prefix of prefixes) {
      prefix.losing++;
      prefix.excuse();
    }
    const { kind } = await this.ask(region, 'FLUSHALL');
    if (kind !== 'unknown') for (const prefix of prefixes) prefix.losing--;
  }

  private async changeLink(region: Region, { kind, forMs, amount }: LinkedFault): Promise<void> {
    const sources = this.sourcesOf(region);
    const source = sources[amount % sources.length]!;
    const link = [region, source] as const;
    const removes =
      kind === 'remove-link' &&
      link.every((end) => this.mayLoseLink(end)) &&
      ![...this.removed].some(([other]) => other === region);
    const change = removes ? 'REMOVE' : kind === 'copy-link' ? 'COPY' : 'PAUSE';
    if (removes) this.removed.add(link);
    const isDetour = removes && sources.length > 1;
    if (isDetour) region.detours++;
    await this.ask(region, 'TGCACHE', 'LINK', change, source.name);
    await this.sleep(forMs);
    if (this.isOver) return;
    await this.restoreLink(region, source);
    this.removed.delete(link);
    if (!isDetour) return;
    region.detours--;
    region.endedDetours++;
  }

  /**
   * A cluster without links forgets the homes, until it hears of them again. If no other one knows
   * a home, the next link that is added with REPLACE chooses another, and replaces its keys. A
   * removal also forgets the reader, so a cluster removes only one of its own links at a time.
   */
  private mayLoseLink(region: Region): boolean {
    const removed = [...this.removed].filter((link) => link.includes(region));
    const links = 2 * this.sourcesOf(region).length - removed.length;
    const isKnown = ({ name, forced }: LinkedPrefix) => region.homes.has(name) && forced === null;
    return links > 1 && this.world.prefixes.every(isKnown);
  }

  // The end

  /**
   * Evicted keys come back with their next change, so each key is changed once more. A key that
   * does not exist in its home is deleted in the copies.
   */
  async changeAll(): Promise<void> {
    for (const region of this.world.regions) {
      await this.insist(region, 'CONFIG', 'SET', 'maxkeys', '0');
    }
    for (const prefix of this.world.prefixes) {
      for (const { key } of prefix.registers) await this.askHome(prefix, 'PEXPIRE', key, '1000000');
    }
  }

  /** Sends a command to the home of a prefix, and returns the reply. */
  async askHome(prefix: LinkedPrefix, ...words: readonly string[]) {
    for (let attempt = 0; attempt < 200; attempt++) {
      const outcome = await this.ask(prefix.target, ...words);
      if (outcome.kind === 'done') return outcome.reply;
      if (outcome.kind === 'refused') prefix.redirect(outcome.text);
      await this.sleep(50);
    }
    throw new SimFailure('liveness', `no home of ${prefix.name} accepts ${words[0]}`);
  }
}
