/** Defines `tgcache-node send`, which runs Redis commands with this machine's address and login. */
import type { Command } from 'commander';
import { formatReply, parseCommands, sendCommands } from '../src/admin/client/send.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { MiB } from '../src/limits.js';
import { anyShardOf, withNodes } from './connection-options.js';
import { promptForSecret, readInput } from './secret-input.js';

const inputMiBMax = 16;

const notes = `
Options go before the command. Without a command, it reads one per line from standard input, which
keeps passwords out of the process list. It stops at the first error reply, with exit code 1.`;

export function addSendCommand(program: Command): void {
  const send = program
    .command('send')
    .description('run a Redis command, and print its reply')
    .argument('[WORD...]', 'the command and its arguments');
  // Arguments such as -1 and -@dangerous belong to the Redis command.
  program.enablePositionalOptions();
  withNodes(send)
    .passThroughOptions()
    .addHelpText('after', notes)
    .action(async (words: readonly string[], options: NodesOptions) => {
      const commands =
        words.length > 0
          ? [words.map((word) => Buffer.from(word))]
          : parseCommands(await readLines());
      for await (const reply of sendCommands(anyShardOf(options), commands)) {
        process.stdout.write(formatReply(reply));
      }
    });
}

function readLines(): Promise<string> {
  if (process.stdin.isTTY) return promptForSecret('Type the command');
  return readInput(inputMiBMax * MiB, `the input is larger than ${inputMiBMax} MiB`);
}
