/** What applications know of a linked prefix: where they write it, and which keys they wrote. */
import { SimFailure } from '../failure.js';
import type { Region } from './region.js';
import type { Register } from './register.js';

const placeOf = ({ name, endedDetours }: Region, { key }: Register) =>
  `${name} ${endedDetours} ${key}`;

export class LinkedPrefix {
  /** All keys that were written since the beginning. */
  readonly registers: Register[] = [];
  /** Where applications write the keys. */
  target: Region;
  /** The new home by force, until all clusters know it. Nobody writes in the old one any more. */
  forced: Region | null = null;
  /** The clusters to which the operator has sent a FORCE. */
  readonly mayForce = new Set<Region>();
  /** The line in which applications write: the first one, or that of the last FORCE. */
  private line: string | undefined;
  /** The highest epoch of that line. */
  private epoch = 0;
  /** The homes that were seen so far, each with its line and epoch. */
  private readonly roles = new Set<string>();
  /** For each cluster a number that grows while it is outside the line. */
  private readonly absences = new Map<Region, number>();
  /** Whether a cluster has ever left the line. */
  wasSplit = false;
  /** Number of operations in progress after which writes may be lost. */
  losing = 0;
  /** The highest number that was read from a key in a cluster, or was written there. */
  private readonly seen = new Map<string, number>();

  constructor(
    /** As settings contain it. */
    readonly name: string,
    private readonly regions: readonly Region[],
    home: Region,
    private readonly isEvicting: boolean,
  ) {
    this.target = home;
  }

  get mayLose(): boolean {
    return this.isEvicting || this.losing > 0 || !this.isInLine(this.target);
  }

  /** Writes so far may be lost, and clients continue with other keys. */
  excuse(): void {
    for (const register of this.registers) register.isExcused = true;
  }

  /** Applications use the line of their target from now on. */
  begin(): void {
    ({ line: this.line, epoch: this.epoch } = this.target.homes.get(this.name)!);
  }

  /** Gives up the line, and what was written in it. */
  end(): void {
    this.line = undefined;
    this.excuse();
  }

  isInLine({ homes }: Region): boolean {
    return this.line !== undefined && homes.get(this.name)?.line === this.line;
  }

  /** Returns a function that says whether the cluster has been in the line ever since. */
  watch(region: Region): () => boolean {
    const [wasIn, before] = [this.isInLine(region), this.absences.get(region)];
    return () => wasIn && this.absences.get(region) === before;
  }

  get isSplit(): boolean {
    return this.regions.some((region) => !this.isInLine(region) || region.pending.has(this.name));
  }

  /** The newest home of the line; none during a move, or if it has left the line. */
  get home(): Region | undefined {
    return this.homes.find(({ homes }) => homes.get(this.name)!.epoch === this.epoch);
  }

  private get homes(): readonly Region[] {
    return this.regions.filter(
      (each) => this.isInLine(each) && each.homes.get(this.name)!.home === each.name,
    );
  }

  /** Returns whether all clusters agree on the home. */
  get isSettled(): boolean {
    const [first, ...others] = this.regions.map(({ homes }) => homes.get(this.name));
    const isSame = others.every(
      (home) => home?.home === first?.home && home?.epoch === first?.epoch,
    );
    return isSame && !this.isSplit;
  }

  /** A home that is neither the first of its line nor given by the last one was forced. */
  private noteForce(region: Region): void {
    const home = region.homes.get(this.name);
    if (home?.home !== region.name) return;
    const role = `${home.line} ${home.epoch} ${home.home}`;
    if (this.roles.has(role)) return;
    this.roles.add(role);
    if (home.epoch === 1 || home.since !== undefined) return;
    if (!this.mayForce.has(region)) {
      throw new SimFailure('one home', `${region.name} has made itself the home of ${this.name}`);
    }
    this.forced = this.target = region;
    this.excuse();
    this.begin();
  }

  /** Called when the links or homes have changed in the log of a cluster. */
  check(): void {
    for (const region of this.regions) this.noteForce(region);
    if (this.line === undefined) return;
    for (const region of this.regions) {
      if (this.isInLine(region))
        this.epoch = Math.max(this.epoch, region.homes.get(this.name)!.epoch);
      else this.absences.set(region, (this.absences.get(region) ?? 0) + 1);
    }
    if (this.isSplit) {
      this.wasSplit = true;
      for (const register of this.registers) register.mayGoBack = true;
    }
    if (!this.isInLine(this.target)) this.target = this.home ?? this.target;
    if (this.isSettled) this.forced = null;
    if (this.forced !== null) return;
    const own = this.homes;
    if (own.length <= 1) return;
    const names = own.map(({ name }) => name).join(' and ');
    throw new SimFailure('one home', `${names} accept writes of ${this.name}`);
  }

  /** Follows an answer that names another home. */
  redirect(text: string): void {
    const name = /in the cluster '(\w+)'/.exec(text)?.[1];
    const region = this.regions.find((each) => each.name === name);
    if (region !== undefined && this.forced === null && this.isInLine(region)) this.target = region;
  }

  /** Returns the lowest number that a read of this key may return in the cluster from now on. */
  lowest(region: Region, register: Register): number {
    return this.seen.get(placeOf(region, register)) ?? 0;
  }

  saw(region: Region, register: Register, count: number): void {
    const place = placeOf(region, register);
    this.seen.set(place, Math.max(count, this.seen.get(place) ?? 0));
  }
}
