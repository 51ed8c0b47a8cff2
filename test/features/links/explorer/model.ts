/** The steps that the explorer takes in a world of three clusters, and what must hold there. */
import * as lines from '../../../../src/features/links/lines.js';
import { type Explored, explore } from '../../../harness/explore.js';
import { emptyState, names, type Rules, type State, stages, World } from './world.js';

const linked = (...pairs: string[]) => pairs.flatMap((pair) => [`add ${pair}`, `sync ${pair}`]);

/** The steps before the exploration begins. They make `a` the first home. */
export const shapes = {
  none: [],
  pair: linked('b a', 'a b'),
  chain: linked('b a', 'c b'),
  star: linked('b a', 'a b', 'c a'),
  ring: linked('b a', 'c b', 'a c'),
  mesh: linked('b a', 'a b', 'c a', 'a c', 'c b', 'b c'),
} satisfies Record<string, readonly string[]>;

export interface Bounds {
  readonly start: readonly string[];
  /** Number of commands of operators. Links take any number of steps between them. */
  readonly orders: number;
  /** The commands that operators may use; all by default. */
  readonly only?: RegExp;
  /** Whether 0.5.0 has made `a` the home, so that it has no line. */
  readonly isUpgraded?: boolean;
  /** What replaces rules of the product. */
  readonly mistake?: Partial<Rules>;
}

const pairs = names.flatMap((own) =>
  names.filter((other) => other !== own).map((other) => [own, other] as const),
);
const commands = [
  ...names.map((own) => `force ${own}`),
  ...pairs
    .map((pair) => pair.join(' '))
    .flatMap((pair) => [
      `add ${pair}`,
      `add ${pair} replace`,
      `add ${pair} replace unheard`,
      `remove ${pair}`,
      `remove ${pair} unheard`,
      `home ${pair}`,
      `home ${pair} write`,
    ]),
];
const events = [
  ...pairs.flatMap((pair) => stages.map((stage) => `${stage} ${pair.join(' ')}`)),
  ...names.map((own) => `write ${own}`),
  'arrive',
];

export function exploreHomes({ start, orders, only, isUpgraded, mistake }: Bounds): Explored {
  const rules = { ...lines, ...mistake };
  // The homes of `a` have no lineage, like those that were stored below level 7.
  const called: Rules['withReader'] = (prefixState, caller, line) =>
    lines.withReader(prefixState, caller, prefixState.own === 'a' ? (undefined as never) : line);
  const first = new World(isUpgraded ? { ...rules, withReader: called } : rules, emptyState());
  for (const label of start) if (!first.run(label)) throw new Error(`'${label}' is refused`);
  const allowed = commands.filter((label) => only?.test(label) ?? true);
  return explore<State>({
    start: first.state,
    *steps(state) {
      for (const labels of state.orders < orders ? [events, allowed] : [events]) {
        for (const label of labels) {
          const world = new World(rules, state);
          if (labels === allowed) world.state.orders++;
          if (world.run(label)) yield [label, world.state];
        }
      }
    },
    isProgress: (label) => /^(sync|arrive)/.test(label),
    fault: (state) => faultOf(new World(rules, state)),
    faultAtRest(state) {
      const world = new World(rules, state);
      const mayRefuse = allowed.some((label) => /^(add|remove)/.test(label));
      return linkFault(world, mayRefuse) ?? homeFault(world, mayRefuse);
    },
  });
}

function faultOf(world: World): string | null {
  const { keeper } = world.state;
  if (keeper && !world.at(keeper).hasKey) return 'a write is lost';
  const homes = names.filter((own) => world.homeOf(own)?.home === own && !world.isOvertaken(own));
  const found = new Set(homes.map((own) => world.homeOf(own)!.line));
  return found.size < homes.length ? 'a line has two homes without a FORCE' : null;
}

const linksIn = (world: World) =>
  pairs.filter(([own, source]) => world.at(own).prefixState.links.includes(source));

/** Returns whether the link reports no error. */
const works = (world: World, own: string, source: string) =>
  !world.at(own).prefixState.home?.keepsKeys &&
  world.rules.refusalOf(world.at(source).prefixState, world.callerOf(own, source)) === null;

function linkFault(world: World, mayRefuse: boolean): string | null {
  for (const [own, source] of linksIn(world)) {
    const [here, there, caller] = [world.at(own), world.at(source), world.callerOf(own, source)];
    if (!works(world, own, source)) {
      const line = here.prefixState.home?.line;
      const isOneLine = line !== undefined && line === there.prefixState.home?.line;
      if (isOneLine || !mayRefuse) return 'a link between clusters of one history is refused';
      continue;
    }
    const isServed =
      caller.wantsKeys && world.rules.offerTo(there.prefixState, caller).via.length > 0;
    if (isServed && here.hasKey !== there.hasKey) return 'a link follows, but the keys differ';
    if (caller.wantsKeys && !isServed && world.isWritable(source)) return 'a home sends no keys';
  }
  return null;
}

/** Returns the clusters that working links join with this one, and itself. */
function groupOf(world: World, own: string): readonly string[] {
  const working = linksIn(world).filter(([one, other]) => works(world, one, other));
  const group = new Set([own]);
  for (const name of group) {
    for (const [one, other] of working)
      if (one === name || other === name) group.add(one).add(other);
  }
  return [...group];
}

function homeFault(world: World, mayLackHome: boolean): string | null {
  const homesAround = (each: World, own: string) =>
    groupOf(each, own).filter((name) => each.isWritable(name));
  for (const own of names) {
    const { length } = homesAround(world, own);
    if (length > 1) return 'two linked clusters accept writes for good';
    if (length === 0 && !mayLackHome) return 'no cluster accepts writes for good';
    const forced = new World(world.rules, world.state);
    if (!forced.run(`force ${own}`)) continue;
    // News goes at least one cluster further in each round, and the keys follow it.
    for (let round = 0; round < 2 * names.length; round++) {
      for (const pair of linksIn(forced)) forced.run(`sync ${pair.join(' ')}`);
    }
    const fault = faultOf(forced) ?? linkFault(forced, mayLackHome);
    if (fault !== null) return `${fault} after a FORCE in ${own}`;
    if (homesAround(forced, own).join() !== own)
      return `a FORCE does not make ${own} the only home`;
  }
  return null;
}
