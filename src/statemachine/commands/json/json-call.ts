/**
 * Shared plumbing for the JSON commands: reading arguments, opening documents and sending answers.
 * A command computes its whole answer before writing any of it, so a Refusal thrown at any depth
 * becomes its only reply.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ReadContext } from '../../specs/command-spec.js';
import { wrongType } from '../../specs/key-access.js';
import { notAnInteger } from '../../specs/spec-helpers.js';
import { Document, type JsonLocation } from './pages.js';
import { parseJson } from './parse-json.js';
import { Path, type Segment, WrongPath } from './path-syntax.js';
import { Reader } from './reader.js';
import { Selection } from './selection.js';
import { LimitRefusal, Refusal, Work } from './work.js';

const stepsPerError = 100;

export const jsonCode = 13;
export const described = { group: 'json', level: Level.json, flags: [] } as const;

export const noKey = "ERR could not perform this operation on a key that doesn't exist";
export const noPath = 'ERR Path does not exist';
export const notOfKind = (kind: string) => `WRONGTYPE wrong type of path value - expected ${kind}`;

/** Each argument raises the step limit by this much, to allow for commands with many keys. */
const ARGUMENT_STEPS = 256;
/** Parsing and storing a text leaves about this many times its length as garbage. */
const PARSED_COPIES = 8;
const legacyRoot = new Path('.');

/** Null, an integer, a bulk string, an array, or a function that writes anything else. */
export type Answer =
  | null
  | number
  | bigint
  | Uint8Array
  | readonly Answer[]
  | ((reply: ReplySink) => void);

export function send(answer: Answer, reply: ReplySink): void {
  if (answer === null) reply.nil();
  else if (typeof answer === 'function') answer(reply);
  else if (typeof answer !== 'object') reply.integer(answer);
  else if (answer instanceof Uint8Array) reply.bulk(answer, 0, answer.length);
  else {
    reply.array(answer.length);
    for (const each of answer) send(each, reply);
  }
}

export const ok: Answer = (reply) => reply.ok();

export function textAnswer(text: string): Answer {
  return (reply) => reply.text(text);
}

export function byProtocol(resp2: Answer, resp3: Answer): Answer {
  return (reply) =>
    reply.byProtocol((sink, protocol) => send(protocol === 2 ? resp2 : resp3, sink));
}

/** Wraps a command as a spec's `read` or `apply`, with a step limit and Refusal handling. */
export function answering<Context extends ReadContext>(
  limit: 'jsonReadStepsMax' | 'jsonWriteStepsMax',
  command: (call: Call<Context>) => Answer,
) {
  return (context: Context, args: Args, reply: ReplySink): void => {
    const call = new Call(context, args, agreedLimits[limit]);
    let answer: Answer;
    try {
      answer = command(call);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (error instanceof LimitRefusal) context.keyspace.budget.noteLimit(error.message);
      answer = (sink) => sink.error(error.message);
    }
    context.keyspace.budget.addToTransaction(call.work.steps);
    send(answer, reply);
    reply.worked?.(Math.ceil(call.work.steps));
  };
}

export class Call<Context extends ReadContext = ReadContext> {
  readonly work: Work;

  constructor(
    readonly context: Context,
    readonly args: Args,
    stepsMax: number,
  ) {
    this.work = new Work(stepsMax + ARGUMENT_STEPS * args.count, context.keyspace.budget);
  }

  wrongArity(name: string): Refusal {
    return new Refusal(`ERR wrong number of arguments for '${name}' command`);
  }

  /**
   * Returns the path in an argument. If it is missing, the default is the legacy root path, `.`.
   */
  path(index: number): Path {
    const { args } = this;
    if (index >= args.count) return legacyRoot;
    if (args.length(index) > agreedLimits.jsonPathBytesMax) {
      throw new LimitRefusal(`ERR a path has at most ${agreedLimits.jsonPathBytesMax} bytes`);
    }
    this.work.add(args.length(index));
    return new Path(args.text(index));
  }

  /** Returns the JSON of an argument as a packed value. */
  value(index: number): Uint8Array {
    const { args } = this;
    this.work.countBytes(args.length(index));
    this.context.keyspace.budget.noteGarbage(PARSED_COPIES * args.length(index));
    return parseJson(args.bytes, args.start(index), args.end(index));
  }

  /** Returns null if the argument is missing or isn't an integer. Rounds values beyond 2^53. */
  integerOrNull(index: number): number | null {
    const { args } = this;
    if (index >= args.count) return null;
    const integer = parseInt64(args.bytes, args.start(index), args.end(index));
    return integer === null ? null : Number(integer);
  }

  integer(index: number): number {
    const integer = this.integerOrNull(index);
    if (integer === null) throw new Refusal(notAnInteger);
    return integer;
  }

  /** Opens a record's document, or returns null for ABSENT. */
  open(record: number, document = this.context.keyspace.collection(Document)): Opened | null {
    const { keyspace } = this.context;
    if (record === ABSENT) return null;
    if (keyspace.typeOf(record) !== jsonCode) throw new Refusal(wrongType);
    keyspace.openTree(record, document);
    return new Opened(record, document, new Reader(document, this.work));
  }

  /** Opens the document in a key argument for a read. */
  read(key = 1): Opened | null {
    return this.open(this.context.find(this.args, key));
  }
}

export class Opened {
  constructor(
    readonly record: number,
    readonly document: Document,
    readonly reader: Reader,
  ) {}

  select({ segments }: { readonly segments: readonly Segment[] }): JsonLocation[] {
    const { reader } = this;
    return new Selection(reader, reader.root()).select(segments);
  }

  /** Returns null if the syntax of the path is wrong. */
  trySelect(path: Path): JsonLocation[] | null {
    try {
      return this.select(path);
    } catch (error) {
      if (!(error instanceof WrongPath)) throw error;
      this.reader.work.add(stepsPerError + path.text.length);
      return null;
    }
  }

  /** Returns the first value that a path selects, as legacy paths do. */
  first(path: Path): JsonLocation {
    return required(this.select(path)[0] ?? null, noPath);
  }
}

export function required<Value>(value: Value | null, error = noKey): Value {
  if (value === null) throw new Refusal(error);
  return value;
}
