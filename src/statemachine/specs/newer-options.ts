/**
 * Gates the options that Redis 8.8 and Valkey 9.1 added to existing commands. Until every member
 * supports them, a logged command must reject them with the same error as the previous release.
 */
import { firstLevel, Level, newestLevel } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReadContext } from './command-spec.js';

/** Returns the level whose options a read accepts. Only logged reads must agree across nodes. */
export const levelOfRead = ({ isApplied, level }: Pick<ReadContext, 'isApplied' | 'level'>) =>
  isApplied ? level : newestLevel();

/** Creates a SpecBase.levelOf that requires the newer level whenever `isNewer` returns true. */
export const levelIf = (isNewer: (args: Args) => boolean) => (args: Args) =>
  isNewer(args) ? Level.redis8Options : firstLevel;

/**
 * Like levelIf(), for arguments that `parse` only accepts at the newer level. A string result from
 * `parse` is an error.
 */
export const levelOfParser = (parse: (args: Args, level: number) => unknown) =>
  levelIf(
    (args) =>
      typeof parse(args, Level.redis8Options - 1) === 'string' &&
      typeof parse(args, Level.redis8Options) !== 'string',
  );
