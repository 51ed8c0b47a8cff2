/**
 * The state of each directed link between nodes. Nemeses change it, and the relays apply it. A cut
 * link delays all bytes, as TCP does over a network that loses all packets: after healing they
 * arrive late, or the connection breaks.
 */

import type { Prng } from '../../../../src/statemachine/api/bytes.js';

export interface LinkState {
  /** True if the link transports nothing. */
  readonly cut: boolean;
  /** The delay of each chunk in ms. */
  readonly delayMs: number;
  /** How many of 1000 chunks stall as if packets were lost, and how many break the connection. */
  readonly stallPermille: number;
  readonly resetPermille: number;
}

const sound: LinkState = { cut: false, delayMs: 0, stallPermille: 0, resetPermille: 0 };

export interface LinkUser {
  readonly from: string;
  readonly to: string;
  /** Called when the state of the link has changed. */
  linkChanged(): void;
  reset(): void;
}

export class Links {
  private readonly states = new Map<string, LinkState>();
  readonly users = new Set<LinkUser>();
  /** Called with both nodes of a link that gets worse. */
  onDisturbed: (id: string) => void = () => {};

  constructor(
    readonly random: Prng,
    /** Applies a change of a link if there are no relays. */
    private readonly apply: (from: string, to: string, state: LinkState) => void = () => {},
  ) {}

  state(from: string, to: string): LinkState {
    return this.states.get(`${from}>${to}`) ?? sound;
  }

  /** Changes a link in one direction. */
  set(from: string, to: string, change: Partial<LinkState>): void {
    const state = { ...this.state(from, to), ...change };
    this.states.set(`${from}>${to}`, state);
    this.apply(from, to, state);
    for (const id of [from, to]) this.onDisturbed(id);
    this.notifyUsers((user) => user.from === from && user.to === to);
  }

  cut(from: string, to: string): void {
    this.set(from, to, { cut: true });
  }

  cutBoth(a: string, b: string): void {
    this.cut(a, b);
    this.cut(b, a);
  }

  /** Cuts all links between nodes of different groups. */
  split(...sides: readonly (readonly string[])[]): void {
    for (const side of sides) {
      for (const other of sides) {
        if (side === other) continue;
        for (const from of side) for (const to of other) this.cut(from, to);
      }
    }
  }

  /** Restores all links. Delayed bytes arrive, or their connections break at random. */
  heal(): void {
    const held = [...this.users].filter(({ from, to }) => this.state(from, to).cut);
    for (const link of this.states.keys()) {
      const [from, to] = link.split('>') as [string, string];
      this.apply(from, to, sound);
    }
    this.states.clear();
    for (const user of held) if (this.random.next() % 2 === 0) user.reset();
    this.notifyUsers(() => true);
  }

  private notifyUsers(concerns: (user: LinkUser) => boolean): void {
    for (const user of [...this.users]) if (concerns(user)) user.linkChanged();
  }
}
