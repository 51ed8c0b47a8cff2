/** Asks the operator before a command deletes something. */
import { createInterface } from 'node:readline/promises';
import { CommandError } from '../src/admin/command-error.js';

/**
 * Prints what will happen, and asks for confirmation unless `yes` is true.
 *
 * @throws CommandError if the operator declines, or standard input isn't a terminal.
 */
export async function confirm(what: string, yes: boolean): Promise<void> {
  if (yes) {
    process.stderr.write(`${what}\n`);
    return;
  }
  if (!process.stdin.isTTY)
    throw new CommandError(`${what}\nNothing was changed: add --yes to confirm`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D reject the promise, which counts as declining.
  const answer = await terminal.question(`${what}\nType yes to continue: `).catch(() => '');
  terminal.close();
  if (answer.trim().toLowerCase() !== 'yes') throw new CommandError('nothing was changed');
}
