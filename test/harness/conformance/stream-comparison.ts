/** Generated commands for streams to a redis-server and to a state machine, and how they differ. */
import { newestLevel } from '../../../src/levels.js';
import { specByName } from '../../../src/statemachine/commands/client-commands.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { argsOf } from '../../statemachine/words.js';
import { firstDifference, report } from './reply-difference.js';
import { type Command, type Reply, type RespPipe, readReply } from './resp-pipe.js';
import type { Compared } from './script-comparison.js';
import { streamCommands } from './stream-command-generator.js';

const sequenceLength = 200;

/** Replies as a node would, without a server. */
class MachinePipe {
  private machine = new CommandMachine();

  async ask(commands: readonly Command[]): Promise<Reply[]> {
    return commands.map((command) => readReply(this.run(command), 0)!.reply);
  }

  private run(command: Command): string {
    const name = command[0]!.toLowerCase();
    if (name === 'flushall') this.machine = new CommandMachine([['level', String(newestLevel())]]);
    const spec = specByName(name) ?? specByName(`${name}|${command[1]?.toLowerCase()}`);
    // Commands about the connection are only sent before those that are compared.
    if (spec === null || name === 'flushall') return '+OK\r\n';
    const args = argsOf(...command);
    const fits = spec.arity < 0 ? args.count >= -spec.arity : args.count === spec.arity;
    const error = !fits
      ? `ERR wrong number of arguments for '${name}' command`
      : spec.kind === 'write'
        ? spec.check(args, newestLevel())
        : null;
    if (error !== null) return `-${error}\r\n`;
    this.machine.nowMs = Math.max(this.machine.nowMs, Date.now());
    return this.machine.runArgs(spec.opcode, args);
  }
}

/** The commands of the seeds from `from` on. `version` is that of redis-server. */
export async function* compareStreams(
  redis: RespPipe,
  version: string,
  from: number,
): AsyncGenerator<Compared> {
  const release = Number.parseFloat(version);
  const pair = { redis, tgcache: new MachinePipe() };
  for (let seed = from; ; seed++) {
    const commands = streamCommands(seed, sequenceLength, release);
    const found = await firstDifference(pair, commands);
    const differences = found === null ? [] : [await report(pair, seed, commands, found)];
    yield { compared: commands.length, differences };
  }
}
