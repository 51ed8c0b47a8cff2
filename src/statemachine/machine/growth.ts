/** Determines which commands need memory, and which error they return if there is none. */
import type { Args } from '../../resp/args.js';
import { hasQueued } from '../commands/transaction.js';
import { movesWhenFull, type SpecBase } from '../specs/command-spec.js';
import { execSpec, specByOpcode } from './logged-commands.js';

/**
 * Returns true if the command may need memory (Redis: denyoom). For EXEC its queued commands
 * decide.
 */
export function mayGrow(spec: SpecBase, args: Args): boolean {
  if (spec !== execSpec) {
    return spec.flags.includes('denyoom') && (spec.needsMemory?.(args) ?? true);
  }
  return hasQueued(args, (opcode) => specByOpcode(opcode).flags.includes('denyoom'));
}

/** Returns true if a full cache refuses the command. Unlike a full disk, it admits moves. */
export function needsFreeSpace(spec: SpecBase, args: Args, level: number): boolean {
  if (spec !== execSpec) return mayGrow(spec, args) && !movesWhenFull(spec, level);
  return hasQueued(args, (opcode) => {
    const queued = specByOpcode(opcode);
    return queued.flags.includes('denyoom') && !movesWhenFull(queued, level);
  });
}

/** Returns an out-of-memory error from apply-write.ts, with the prefix that Redis adds for EXEC. */
export function outOfMemoryText({ name }: Partial<Pick<SpecBase, 'name'>>, text: string): string {
  return name === 'exec' ? `EXECABORT Transaction discarded because of: ${text}` : text;
}
