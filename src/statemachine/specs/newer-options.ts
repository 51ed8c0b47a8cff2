/**
 * The options that Redis 8.8 and Valkey 9.1 have added to older commands. In a logged command they
 * cause the error of the last release until all members know them.
 */
import { firstLevel, Level, newestLevel } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReadContext } from './command-spec.js';

/** Returns the level whose options a read accepts. Only a logged one must be equal on all nodes. */
export const levelOfRead = ({ isApplied, level }: Pick<ReadContext, 'isApplied' | 'level'>) =>
  isApplied ? level : newestLevel();

/** Returns SpecBase.levelOf for a command that has such an option if `isNewer` returns true. */
export const levelIf = (isNewer: (args: Args) => boolean) => (args: Args) =>
  isNewer(args) ? Level.redis8Options : firstLevel;

/** Does the same for a parser, which returns an error text if it refuses the arguments. */
export const levelOfParser = (parse: (args: Args, level: number) => unknown) =>
  levelIf(
    (args) =>
      typeof parse(args, Level.redis8Options - 1) === 'string' &&
      typeof parse(args, Level.redis8Options) !== 'string',
  );
