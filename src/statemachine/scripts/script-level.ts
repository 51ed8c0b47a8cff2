/** Scans a script's source for the commands that it calls, to find the cluster level it needs. */
import { firstLevel } from '../../levels.js';
import type { FindCommand } from './call.js';

const namedCommands = /\bp?call\s*\(\s*(['"])([\w|.]+)\1/g;

/** Returns the highest level that one of the named commands needs (levels.ts). */
export function levelOfScript(source: string, find: FindCommand): number {
  const levels = [...source.matchAll(namedCommands)].map(
    ([, , name]) => find(name!.toLowerCase())?.level ?? firstLevel,
  );
  return levels.reduce((highest, level) => Math.max(highest, level), firstLevel);
}
