/**
 * A state machine that takes commands as words, logs each as one entry, and returns RESP2 replies.
 */
import { createHash } from 'node:crypto';
import type { Args } from '../../src/resp/args.js';
import { ReplyBuffer } from '../../src/resp/reply-buffer.js';
import type { ReplySink } from '../../src/resp/reply-sink.js';
import { BatchWriter } from '../../src/statemachine/entries/batch-format.js';
import { execSpec } from '../../src/statemachine/machine/logged-commands.js';
import { openSessionSpec } from '../../src/statemachine/parts/once/open-session.js';
import { StateMachine, StateMachineRestorer } from '../../src/statemachine/state-machine.js';
import '../harness/reused-entries.js';
import { argsOf, specOf } from './words.js';

export class CommandMachine {
  readonly machine: StateMachine;
  /** The time stamp of the next entry in unix ms. */
  nowMs = 1_700_000_000_000;
  /** Payloads of all entries so far. */
  readonly entries: Uint8Array[] = [];
  private readonly writer = new BatchWriter();
  private readonly replies = new ReplyBuffer();

  /** Starts with these shared settings in the state. */
  constructor(
    settings: readonly (readonly [string, string])[] = [],
    machine = new StateMachine(undefined, 0, settings),
  ) {
    this.machine = machine;
  }

  run(...words: string[]): string {
    return this.runIn(0, ...words);
  }

  runIn(database: number, ...words: string[]): string {
    return this.log(specOf(words[0]!).opcode, argsOf(...words), database);
  }

  runArgs(opcode: number, args: Args): string {
    return this.log(opcode, args);
  }

  /** Runs a command by a name such as "script|load". `words` are the arguments after it. */
  runSub(name: string, ...words: string[]): string {
    return this.log(specOf(name).opcode, argsOf(...name.split('|'), ...words));
  }

  /** Runs TGCACHE SESSION and returns the name of the session. */
  openSession(secret = 'secret'): string {
    const reply = this.log(openSessionSpec.opcode, argsOf('tgcache', 'session', secret));
    return reply.split('\r\n')[1]!;
  }

  /** Runs a command with TGCACHE ONCE. */
  once(session: string, number: number, ...words: string[]): string {
    return this.onceIn(0, session, number, ...words);
  }

  onceIn(database: number, session: string, number: number, ...words: string[]): string {
    const args = argsOf(...words);
    args.attempt = argsOf(session, String(number));
    return this.log(specOf(words[0]!).opcode, args, database);
  }

  exec(args: Args): string {
    return this.log(execSpec.opcode, args);
  }

  /** Applies an entry of another machine. */
  replay(payload: Uint8Array): string {
    this.applyEntry(payload, this.replies);
    return this.replies.take()?.toString('latin1') ?? '';
  }

  private applyEntry(payload: Uint8Array, reply: ReplySink): void {
    this.entries.push(payload);
    const { machine } = this;
    const count = machine.beginEntry(machine.appliedIndex + 1, payload);
    for (let each = 0; each < count; each++) machine.applyNext(reply);
    machine.endEntry();
  }

  /** Returns the bytes from which a node computes its digest. */
  state(): Buffer {
    const view = this.machine.openSnapshot();
    const chunks: Uint8Array[] = [];
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
      chunks.push(new Uint8Array(chunk));
    }
    view.close();
    return Buffer.concat(chunks);
  }

  /** Applies a command and writes its reply to `reply`. */
  applyTo(reply: ReplySink, opcode: number, args: Args): void {
    this.applyEntry(this.entryOf(opcode, args), reply);
  }

  private log(opcode: number, args: Args, database = 0): string {
    return this.replay(this.entryOf(opcode, args, database));
  }

  private entryOf(opcode: number, args: Args, database = 0): Uint8Array {
    this.writer.begin();
    this.writer.append(opcode, args, database);
    return this.writer.finish(this.nowMs, this.entries.length + 1);
  }
}

export function digestOf(machine: CommandMachine): string {
  return createHash('sha1').update(machine.state()).digest('hex');
}

/** Returns a machine that starts from a snapshot of another one. */
export function restored(from: CommandMachine): CommandMachine {
  const restorer = new StateMachineRestorer();
  const view = from.machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    restorer.chunk(new Uint8Array(chunk));
  }
  view.close();
  return new CommandMachine([], restorer.finish());
}
