/**
 * Three clusters that link a prefix and a part of it, and a key under both. Each prefix is a world
 * of its own, and the rules of the product for overlapping prefixes (nesting.ts) join the two.
 */
import * as lines from '../../../../src/features/links/lines.js';
import * as nesting from '../../../../src/features/links/nesting.js';
import { type Explored, explore } from '../../../harness/explore.js';
import { emptyState, names, type State, World } from './world.js';

const prefixes = ['k:', 'k:a:'];
const pairs = names.flatMap((own) =>
  names.filter((other) => other !== own).map((other) => `${own} ${other}`),
);
const forPrefixes = (labels: string[]) =>
  prefixes.flatMap((prefix) => labels.map((label) => `${prefix} ${label}`));
const events = forPrefixes(pairs.flatMap((pair) => [`call ${pair}`, `sync ${pair}`]));
const syncs = events.filter((label) => label.includes('sync'));
const commands = forPrefixes([
  ...names.map((own) => `force ${own}`),
  ...pairs.flatMap((pair) => [`add ${pair} replace`, `remove ${pair}`, `home ${pair}`]),
]);

export interface NestedBounds {
  /** The links at the start, such as `k: b a`, by which b copies `k:` from a. */
  readonly links: readonly string[];
  readonly orders: number;
  /**
   * If true, each command runs in a cluster that links have told all news, and no fault may arise.
   * Otherwise commands may not know of each other, and a link must report what comes of that.
   */
  readonly isPatient: boolean;
  readonly mistake?: Partial<typeof nesting>;
}

interface NestedState {
  readonly worlds: readonly State[];
  readonly orders: number;
}

class NestedWorld {
  private readonly worlds: readonly World[];

  constructor(
    private readonly rules: typeof nesting,
    states: readonly State[],
  ) {
    this.worlds = states.map((state) => new World(lines, state));
  }

  get states(): readonly State[] {
    return this.worlds.map(({ state }) => state);
  }

  private standingsOf(own: string): nesting.PrefixStates {
    return new Map(prefixes.map((prefix, nth) => [prefix, this.worlds[nth]!.at(own).prefixState]));
  }

  private originsOf(prefix: string, own: string, source: string) {
    return this.rules.originsFor(this.standingsOf(source), prefix, own);
  }

  run(label: string): boolean {
    const [prefix, what, own, other] = label.split(' ') as [string, string, string, string];
    const world = this.worlds[prefixes.indexOf(prefix)]!;
    if (this.isRefused(prefix, what, own, other)) return false;
    if (!world.run(label.slice(prefix.length + 1))) return false;
    if (what === 'add') this.endFormerRole(this.worlds.find((each) => each !== world)!, own);
    const there = what === 'sync' ? world.at(other).prefixState : null;
    if (!there?.readers.includes(own)) return true;
    const origins = this.originsOf(prefix, own, other);
    world.store(
      this.rules.withOrigins(world.at(own).prefixState, other, there.home!.home, origins),
    );
    return true;
  }

  /** A new link ends a former role as the home of an overlapping prefix. */
  private endFormerRole(world: World, own: string): void {
    const { prefixState } = world.at(own);
    if (prefixState.home === null)
      world.store({ ...prefixState, past: { epochs: prefixState.past.epochs } });
  }

  private isRefused(prefix: string, what: string, own: string, other: string): boolean {
    const { rules } = this;
    const all = this.standingsOf(own);
    if (what === 'force') return rules.forceRefusal(all, prefix) !== null;
    if (what === 'home') return rules.moveRefusal(all, prefix) !== null;
    if (what !== 'add') return false;
    // The command refuses overlapping links of one cluster, and a link back by another prefix.
    const { links, readers } = all.get(prefixes.find((each) => each !== prefix)!)!;
    if (links.length > 0 || readers.includes(other)) return true;
    const origins = rules.isHomeOfOverlapping(all, prefix)
      ? this.originsOf(prefix, own, other)
      : [];
    return rules.addRefusal(all, own, prefix, origins) !== null;
  }

  /** The links whose sources accept them. */
  private get links() {
    return this.worlds.flatMap((world, nth) =>
      names.flatMap((own) =>
        world
          .at(own)
          .prefixState.links.filter((source) => world.at(source).prefixState.readers.includes(own))
          .map((source) => ({ world, prefix: prefixes[nth]!, own, source })),
      ),
    );
  }

  get isReported(): boolean {
    return this.links.some(({ prefix, own, source }) =>
      this.rules.nestingError(this.standingsOf(own), prefix, this.originsOf(prefix, own, source)),
    );
  }

  /** The links that bring keys. */
  private get copying() {
    return this.links.filter(({ world, own, source }) => {
      const caller = world.callerOf(own, source);
      return caller.wantsKeys && lines.offerTo(world.at(source).prefixState, caller).via.length > 0;
    });
  }

  /** Returns whether this is a FORCE in a cluster that gets no news from the home. */
  isBlind(label: string): boolean {
    const [prefix, what, own] = label.split(' ');
    return (
      what === 'force' && !this.copying.some((each) => each.prefix === prefix && each.own === own)
    );
  }

  /** For each cluster, the number of those that accept writes among all that links join with it. */
  private get writers(): readonly number[] {
    const { links, worlds } = this;
    return names.map((name) => {
      const group = new Set<string>([name]);
      for (const each of group) {
        for (const { own, source } of links)
          if (own === each || source === each) group.add(own).add(source);
      }
      return [...group].filter((each) => worlds.every((world) => world.isWritable(each))).length;
    });
  }

  /** True if one cluster accepts writes, and all others get keys. */
  get isSound(): boolean {
    const writers = names.filter((name) => this.worlds.every((world) => world.isWritable(name)));
    return writers.length === 1 && this.copying.length === names.length - 1;
  }

  get fault(): string | null {
    if (this.writers.some((count) => count > 1)) return 'two linked clusters accept writes';
    let ring = this.copying;
    for (const _ of names) ring = ring.filter((one) => ring.some(({ own }) => own === one.source));
    return ring.length > 0 ? 'the keys go in a ring' : null;
  }
}

export function exploreNesting({ links, orders, isPatient, mistake }: NestedBounds): Explored {
  const rules = { ...nesting, ...mistake };
  const after = (worlds: readonly State[], label: string) => {
    const world = new NestedWorld(rules, worlds);
    return world.run(label) ? world.states : null;
  };
  const isAtRest = (worlds: readonly State[]) =>
    syncs.every((label) => {
      const next = after(worlds, label);
      return next === null || JSON.stringify(next) === JSON.stringify(worlds);
    });
  const first = links
    .flatMap((link) => ['add', 'sync'].map((what) => link.replace(' ', ` ${what} `)))
    .reduce<readonly State[]>((worlds, label) => after(worlds, label)!, prefixes.map(emptyState));
  return explore<NestedState>({
    start: { worlds: first, orders: 0 },
    *steps(state) {
      const mayOrder = state.orders < orders && (!isPatient || isAtRest(state.worlds));
      for (const labels of mayOrder ? [events, commands] : [events]) {
        for (const label of labels) {
          if (isPatient && new NestedWorld(rules, state.worlds).isBlind(label)) continue;
          const worlds = after(state.worlds, label);
          if (worlds) yield [label, { worlds, orders: state.orders + Number(labels === commands) }];
        }
      }
    },
    isProgress: (label) => label.includes('sync'),
    fault: () => null,
    faultAtRest({ worlds }) {
      const { fault, isReported, isSound } = new NestedWorld(rules, worlds);
      if (fault === null)
        return isReported && isSound ? 'a link reports a fault that is none' : null;
      if (isPatient) return fault;
      return isReported ? null : `${fault}, and no link says so`;
    },
  });
}
