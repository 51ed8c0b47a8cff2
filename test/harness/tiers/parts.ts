/** Divides the release check into parts, which can run at different times. */
import { filesAt, isAt } from './tiers.js';

/** Checks every installation method. It's a script, but the release check treats it as a test. */
export const installScript = '.ci/install.mjs';

const under = (root: string, ...names: string[]) => names.map((name) => `test/${root}${name}`);

/** Each part's locations. A file belongs to the part with the longest location that matches. */
const locations: Readonly<Record<string, readonly string[]>> = {
  core: ['test'],
  scenarios: under('', 'client', 'cluster', 'features', 'node', 'server'),
  simulations: under('system/', 'cluster/sim'),
  data: under('system/', 'features', 'move', 'statemachine', 'storage'),
  nodes: ['test/system'],
  clients: under('system/', 'client', 'cluster/clients', 'relay'),
  upgrades: under('system/cluster/', 'upgrade', 'upgrade-shards', 'upgrade-with-lease'),
  manual: under('system/', 'examples'),
  console: under('system/', 'web'),
  platforms: [installScript, 'test/system/cluster/platforms'],
};

export const partNames = Object.keys(locations);

export function partOf(file: string): string {
  const matches = Object.entries(locations).flatMap(([part, own]) =>
    own.filter((location) => isAt(file, location)).map(({ length }) => ({ part, length })),
  );
  return matches.sort((a, b) => b.length - a.length)[0]!.part;
}

/** Returns the files of these parts, directories or files, or all files if there are no names. */
export function selectFiles(files: readonly string[], names: readonly string[]): string[] {
  const selected = names.flatMap((name) =>
    partNames.includes(name) ? files.filter((file) => partOf(file) === name) : filesAt(files, name),
  );
  return [...new Set(names.length === 0 ? files : selected)];
}
