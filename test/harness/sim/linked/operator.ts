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

/** Links that try again every five seconds have had a contact after this time. */
const contactMs = 6000;

export class Operator {
  readonly met: Record<string, number> = {};
  /** Prefixes with a FORCE whose result is not known. A second one would not be a later one. */
  private readonly forcing = new Set<LinkedPrefix>();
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

  private get allLinks(): readonly (readonly [region: Region, source: Region])[] {
    return this.world.regions.flatMap((region) =>
      this.sourcesOf(region).map((source) => [region, source] as const),
    );
  }

  /** Links all clusters. Each prefix begins at its home, so that all join its line. */
  async link(): Promise<void> {
    const { regions, prefixes, isMesh } = this.world;
    for (const [nth, prefix] of prefixes.entries()) {
      const [first, linked] = [prefix.home ?? prefix.target, prefixes.slice(0, nth + 1)];
      for (let step = 1; step < regions.length; step++) {
        const region = regions[(regions.indexOf(first) + step) % regions.length]!;
        const source = isMesh ? first : this.sourcesOf(region)[0]!;
        await this.insist(region, ...addWords(region, source, linked));
        while (region.homes.get(prefix.name)?.home !== first.name) await this.sleep(10);
      }
      prefix.target = first;
      prefix.begin();
      for (const [region, source] of this.allLinks) {
        await this.insist(region, ...addWords(region, source, linked));
      }
    }
  }

  /**
   * A link that is added again stays paused, and another fault may remove it before it resumes.
   * Between different lineages it may be refused for good.
   */
  private async restoreLink(region: Region, source: Region): Promise<void> {
    for (;;) {
      const added = await this.ask(region, ...addWords(region, source, this.world.prefixes));
      const resumed = await this.ask(region, 'TGCACHE', 'LINK', 'RESUME', source.name);
      if (added.kind === 'done' && resumed.kind === 'done') return;
      if (added.kind === 'refused' && added.text.includes('in another lineage')) return;
      await this.sleep(20);
    }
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
    const { prefixes } = this.world;
    const isJoined = () => this.comesTrue(() => !prefixes.some(({ isSplit }) => isSplit));
    let areJoined = await isJoined();
    for (const [region, source] of this.allLinks) {
      if (!areJoined) break;
      await this.restoreLink(region, source);
      areJoined = await isJoined();
    }
    if (!areJoined) return this.linkAgain();
    // A cluster that leaves during a move may leave no home. One FORCE must end that.
    for (const prefix of prefixes.filter(({ wasSplit }) => wasSplit)) {
      while (!(await this.comesTrue(() => prefix.home !== undefined))) {
        await this.sendForce(prefix, prefix.target);
      }
    }
  }

  private async comesTrue(test: () => boolean): Promise<boolean> {
    for (let ms = 0; ms < contactMs && !test(); ms += 50) await this.sleep(50);
    return test();
  }

  /** Removes all links, and adds them from the homes, which must still have all their writes. */
  private async linkAgain(): Promise<void> {
    const { regions, prefixes } = this.world;
    this.met['linked-again'] = 1;
    for (let isLinked = true; isLinked; ) {
      isLinked = false;
      for (const region of regions) {
        for (const { name } of regions.filter((other) => other !== region)) {
          await this.ask(region, 'TGCACHE', 'LINK', 'PAUSE', name);
          const outcome = await this.ask(region, 'TGCACHE', 'LINK', 'REMOVE', name);
          isLinked ||= outcome.kind !== 'refused' || !outcome.text.includes('there is no link');
        }
      }
    }
    for (const prefix of prefixes.filter(({ home }) => home === undefined)) {
      prefix.end();
      while (prefix.home === undefined && prefix.target.homes.has(prefix.name)) {
        await this.sendForce(prefix, prefix.target);
      }
    }
    await this.link();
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
      case 'repoint':
        return this.repoint(region, other, fault);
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
    await this.ask(asked, 'TGCACHE', 'LINK', 'HOME', prefix.name, to.name);
  }

  /** Forces any cluster, also during a move, or before all have heard of the last FORCE. */
  private async force(prefix: LinkedPrefix, to: Region): Promise<void> {
    if (this.forcing.has(prefix)) return;
    this.forcing.add(prefix);
    if ((await this.sendForce(prefix, to)).kind !== 'unknown') this.forcing.delete(prefix);
  }

  private sendForce(prefix: LinkedPrefix, to: Region): Promise<Outcome> {
    prefix.mayForce.add(to);
    return this.ask(to, 'TGCACHE', 'LINK', 'HOME', prefix.name, to.name, 'FORCE', 'INCOMPLETE');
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
    const removes = kind === 'remove-link';
    const change = removes ? 'REMOVE' : kind === 'copy-link' ? 'COPY' : 'PAUSE';
    const isDetour = removes && sources.length > 1;
    if (isDetour) region.detours++;
    await this.ask(region, 'TGCACHE', 'LINK', change, source.name);
    await this.sleep(forMs);
    if (this.isOver) return;
    await this.restoreLink(region, source);
    if (!isDetour) return;
    region.detours--;
    region.endedDetours++;
  }

  /** A cluster drops all others in any order, writes keys of its own, and copies from any other. */
  private async repoint(
    region: Region,
    source: Region,
    { amount, forMs }: LinkedFault,
  ): Promise<void> {
    const { regions, prefixes } = this.world;
    const others = regions.filter((each) => each !== region);
    // Its keys, and those of its readers, may come by other ways for the rest of the run.
    if (others.length > 1) for (const each of regions) each.detours++;
    for (const { name } of amount % 2 === 0 ? others : others.reverse()) {
      await this.ask(region, 'TGCACHE', 'LINK', 'REMOVE', name);
    }
    for (const { name } of prefixes) await this.ask(region, 'SET', `${name}own`, region.name);
    await this.sleep(forMs);
    await this.restoreLink(region, source === region ? others[0]! : source);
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
      const keys = [`${prefix.name}own`, ...prefix.registers.map(({ key }) => key)];
      for (const key of keys) await this.askHome(prefix, 'PEXPIRE', key, '1000000');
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

function addWords(region: Region, source: Region, prefixes: readonly LinkedPrefix[]): string[] {
  const servers = source.nodes.map(({ id }) => `${id}:2`).join(',');
  const linked = prefixes.flatMap(({ name }) => ['PREFIX', name]);
  return ['TGCACHE', 'LINK', 'ADD', source.name, servers, 'AS', region.name, ...linked, 'REPLACE'];
}
