/**
 * Records a command's reply as a latin1 string, so that it can be replayed to a retry in either
 * RESP2 or RESP3. The format is RESP3, with these additions:
 *
 * - `*-1` is a nil array.
 * - `;` is a double that hasn't been formatted yet.
 * - `"` is a verbatim string that hasn't been encoded yet.
 * - `|` is an array of pairs, and `&` starts a pair.
 * - `{` is a map that becomes nested arrays in RESP2, and `}` starts one of its entries.
 * - `?` is a reply with a separate form for each protocol: both lengths, and then both forms.
 *
 * Replies that a command has already encoded are stored as they are, and parsed in the same way.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { nullSink, type ReplySink, type StreamedReply } from '../../../resp/reply-sink.js';
import { textOfBytes } from '../../bytes/latin1.js';

const okText = '+OK\r\n';
/** Stored instead of an answer that is too long. */
const tooLong = '-DONE the command was carried out; its answer was too long to keep\r\n';

/** Returns true for a nil reply, which means that the command found nothing. */
export function isNil(answer: string): boolean {
  return answer === '_\r\n' || answer === '*-1\r\n';
}

/** Passes a reply on to another sink, and records a copy of it. */
export class AnswerRecorder implements ReplySink {
  private reply!: ReplySink;
  private kept = '';
  /** False once the reply has exceeded `bytesMax`, so that it can't be stored. */
  private isWhole = true;

  /** @param bytesMax Maximum length of an answer that is stored. */
  constructor(private readonly bytesMax: number = agreedLimits.onceAnswerBytesMax) {}

  begin(reply: ReplySink): void {
    this.reply = reply;
    this.kept = '';
    this.isWhole = true;
  }

  get answer(): string {
    return this.isWhole ? this.kept : tooLong;
  }

  /**
   * The reply, or the `tooLong` error if it exceeds the default `bytesMax`. This only differs from
   * `answer` in a recorder with a higher limit, such as one for replies that contain jobs.
   */
  get shortAnswer(): string {
    return this.kept.length > agreedLimits.onceAnswerBytesMax ? tooLong : this.answer;
  }

  private add(part: string): void {
    if (this.hasRoom(part.length)) this.kept += part;
  }

  private hasRoom(bytes: number): boolean {
    if (this.isWhole && this.kept.length + bytes <= this.bytesMax) return true;
    this.isWhole = false;
    this.kept = '';
    return false;
  }

  /**
   * Decides whether to stream a reply. What gets recorded must be the same on all nodes, so a reply
   * that is short enough to record is never streamed. Only for longer ones does this node's client
   * get a say.
   */
  defers(bytes: number): boolean {
    return !this.hasRoom(bytes) && this.reply.defers(bytes);
  }

  /** Passes on a reply that is streamed, which is too long to record. */
  late(reply: StreamedReply): void {
    this.reply.late(reply);
  }

  ok(): void {
    this.reply.ok();
    this.add(okText);
  }

  simple(text: string): void {
    this.reply.simple(text);
    this.add(`+${text}\r\n`);
  }

  error(text: string): void {
    this.reply.error(text);
    this.add(`-${text.replace(/[\r\n]+$/, '').replace(/[\r\n]/g, ' ')}\r\n`);
  }

  integer(value: number | bigint): void {
    this.reply.integer(value);
    this.add(`:${value}\r\n`);
  }

  bulk(bytes: Uint8Array, start: number, end: number): void {
    this.reply.bulk(bytes, start, end);
    if (this.hasRoom(end - start)) this.addText(textOfBytes(bytes, start, end));
  }

  text(value: string): void {
    this.reply.text(value);
    this.addText(value);
  }

  private addText(value: string): void {
    this.add(`$${value.length}\r\n${value}\r\n`);
  }

  nil(): void {
    this.reply.nil();
    this.add('_\r\n');
  }

  nilArray(): void {
    this.reply.nilArray();
    this.add('*-1\r\n');
  }

  array(length: number): void {
    this.reply.array(length);
    this.add(`*${length}\r\n`);
  }

  map(length: number): void {
    this.reply.map(length);
    this.add(`%${length}\r\n`);
  }

  set(length: number): void {
    this.reply.set(length);
    this.add(`~${length}\r\n`);
  }

  pairs(length: number): void {
    this.reply.pairs(length);
    this.add(`|${length}\r\n`);
  }

  pair(): void {
    this.reply.pair();
    this.add('&\r\n');
  }

  nestedMap(length: number): void {
    this.reply.nestedMap(length);
    this.add(`{${length}\r\n`);
  }

  nested(): void {
    this.reply.nested();
    this.add('}\r\n');
  }

  double(value: number, text?: string): void {
    this.reply.double(value, text);
    if (text !== undefined) this.add(`,${text}\r\n`);
    else this.add(`;${Object.is(value, -0) ? '-0' : value}\r\n`);
  }

  bigNumber(digits: string): void {
    this.reply.bigNumber(digits);
    this.add(`(${digits}\r\n`);
  }

  boolean(value: boolean): void {
    this.reply.boolean(value);
    this.add(value ? '#t\r\n' : '#f\r\n');
  }

  verbatim(format: string, text: string): void {
    this.reply.verbatim(format, text);
    // The three-letter format and the colon add 4 to the length.
    this.add(`"${text.length + 4}\r\n${format}:${text}\r\n`);
  }

  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void {
    this.reply.byProtocol(write);
    const [resp2, resp3] = ([2, 3] as const).map((protocol) => {
      const recorder = new AnswerRecorder(this.bytesMax);
      recorder.begin(nullSink);
      write(recorder, protocol);
      // If either form is too long, this marks the whole reply as too long.
      if (!recorder.isWhole) this.hasRoom(Number.POSITIVE_INFINITY);
      return recorder.kept;
    }) as [string, string];
    this.add(`?${resp2.length} ${resp3.length}\r\n${resp2}${resp3}`);
  }

  raw(bytes: Uint8Array): void {
    this.reply.raw(bytes);
    if (this.hasRoom(bytes.length)) this.kept += textOfBytes(bytes, 0, bytes.length);
  }
}

type Say = (reply: ReplySink, line: string) => void;

/**
 * Replays a single-line reply, selected by its first character. replayAnswer() handles strings,
 * which continue after their first line.
 */
const lines: Readonly<Record<string, Say>> = {
  '+': (reply, line) => (line === 'OK' ? reply.ok() : reply.simple(line)),
  '-': (reply, line) => reply.error(line),
  ':': (reply, line) => {
    const value = Number(line);
    reply.integer(Number.isSafeInteger(value) ? value : BigInt(line));
  },
  _: (reply) => reply.nil(),
  '*': (reply, line) => (line === '-1' ? reply.nilArray() : reply.array(Number(line))),
  '%': (reply, line) => reply.map(Number(line)),
  '~': (reply, line) => reply.set(Number(line)),
  '|': (reply, line) => reply.pairs(Number(line)),
  '&': (reply) => reply.pair(),
  '{': (reply, line) => reply.nestedMap(Number(line)),
  '}': (reply) => reply.nested(),
  ',': (reply, line) => reply.double(Number(line), line),
  ';': (reply, line) => reply.double(Number(line)),
  '(': (reply, line) => reply.bigNumber(line),
  '#': (reply, line) => reply.boolean(line === 't'),
};

export function replayAnswer(answer: string, reply: ReplySink): void {
  for (let at = 0; at < answer.length; ) {
    const kind = answer[at]!;
    const lineEnd = answer.indexOf('\r\n', at);
    const line = answer.slice(at + 1, lineEnd);
    at = lineEnd + 2;
    const say = lines[kind];
    if (say !== undefined) say(reply, line);
    else if (line === '-1') reply.nil();
    else if (kind === '?') {
      const forms = line.split(' ').map((length) => {
        at += Number(length);
        return answer.slice(at - Number(length), at);
      });
      reply.byProtocol((sink, protocol) => replayAnswer(forms[protocol - 2]!, sink));
    } else {
      const text = answer.slice(at, at + Number(line));
      at += text.length + 2;
      if (kind === '"') reply.verbatim(text.slice(0, 3), text.slice(4));
      else reply.text(kind === '=' ? text.slice(4) : text);
    }
  }
}
