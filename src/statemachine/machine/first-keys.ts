/** Tells the log's reader where each command has its first key, so that it can be prefetched. */
import type { Args } from '../../resp/args.js';
import { execOpcode, pushFirstArgument } from '../commands/transaction.js';
import type { KeyLocator } from '../entries/batch-format.js';
import { findSpec } from './logged-commands.js';

/** Argument 1 of EXEC has the watched keys, and the queued commands follow it. */
const firstQueuedAt = 2;

export class FirstKeys implements KeyLocator {
  /** The positions by opcode. They are filled in on demand. */
  private readonly positions: (number | undefined)[] = [];

  positionIn(opcode: number): number {
    this.positions[opcode] ??=
      opcode === execOpcode ? firstQueuedAt : (findSpec(opcode)?.keys.first ?? 0);
    return this.positions[opcode];
  }

  /**
   * Adds the key in the argument from `start` to `end` to `keys`. For EXEC, that argument is a
   * queued command, whose own first argument is taken as the key.
   */
  add(opcode: number, start: number, end: number, keys: Args): void {
    if (opcode === execOpcode) pushFirstArgument(start, end, keys);
    else keys.push(start, end);
  }
}
