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
    return this.isEvicting || this.losing > 0;
  }

  /** Writes so far may be lost, and clients continue with other keys. */
  excuse(): void {
    for (const register of this.registers) register.isExcused = true;
  }

  /** Returns whether all clusters agree on the home. */
  get isSettled(): boolean {
    const [first, ...others] = this.regions.map(({ homes }) => homes.get(this.name));
    return others.every((home) => home?.home === first?.home && home?.epoch === first?.epoch);
  }

  /** Called when a cluster has another home for a prefix in its log. */
  check(): void {
    if (this.forced !== null) {
      const isTaken = this.forced.homes.get(this.name)?.home === this.forced.name;
      if (isTaken && this.isSettled) this.forced = null;
      return;
    }
    const own = this.regions.filter(({ name, homes }) => homes.get(this.name)?.home === name);
    if (own.length <= 1) return;
    const names = own.map(({ name }) => name).join(' and ');
    throw new SimFailure('one home', `${names} accept writes of ${this.name}`);
  }

  /** Follows an answer that names another home. */
  redirect(text: string): void {
    const name = /in the cluster '(\w+)'/.exec(text)?.[1];
    const region = this.regions.find((each) => each.name === name);
    if (region !== undefined && this.forced === null) this.target = region;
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
