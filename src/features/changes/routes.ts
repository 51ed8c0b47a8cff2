/**
 * Sends changes to keys as server-sent events, from the feed that all readers share. The id of an
 * event is the log position up to which everything was sent, so a client that sends it continues
 * there at any node.
 */

import type { ServerResponse } from 'node:http';
import type { NodeStatus } from '../../group/node-status.js';
import { feedRefusalCause } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import { internalError } from '../../server/faults.js';
import { valueTypes } from '../../statemachine/api/values.js';
import { type Exchange, sendNoContent } from '../http/exchange.js';
import { atIssuer, ownLabel, withoutLabel } from '../http/forwarding/positions.js';
import { busy, HttpError } from '../http/http-error.js';
import { encodePart } from '../http/percent.js';
import type { Route } from '../http/route.js';
import { aliveMs, beginStream } from '../http/streamed.js';
import { type Change, type Position, positionIn, positionText } from './change.js';
import type { ChangeFeed, NoReader } from './change-feed.js';
import type { ChangeConsumer, ChangeReader, Ending, Wanted } from './change-reader.js';
import type { ChangesPart, ShownChange } from './shapes/changes.js';

/**
 * The `newest` parameter asks for just the latest few changes, for people to watch. Such readers
 * get a batch at this interval.
 */
const newestIntervalMs = 200;

const endings: Readonly<Record<Ending, string>> = {
  'too-old': 'later changes are no longer buffered: read all keys again',
  denied: 'the user may no longer follow changes',
  failed: internalError,
};

function shown({ position, key, type, ...change }: Change): ShownChange {
  const { event, timeMs, database, otherDatabase, valueBytes, ttlMs } = change;
  return {
    position: positionText(position),
    timeMs,
    event,
    key: key && encodePart(key),
    db: database,
    ...(event === 'swapdb' ? { otherDb: otherDatabase } : {}),
    type: valueTypes.find(({ code }) => code === type)?.name ?? null,
    bytes: valueBytes,
    ttlMs,
  };
}

/** Sends changes to one reader. */
class EventStream implements ChangeConsumer {
  private reader: ChangeReader | null = null;
  /** With `newest`: the changes for the next batch. */
  private kept: readonly Change[] = [];
  /** With `newest`: the number of matching changes that were left out since the last batch. */
  private skipped = 0;
  private hasEnded = false;
  private readonly cancels: (() => void)[] = [];
  /** Called when the stream has sent its last event. */
  onEnd: () => void = () => {};

  constructor(
    private readonly response: ServerResponse,
    private readonly feed: ChangeFeed,
    private readonly clock: Pick<Clock, 'after' | 'every'>,
    private readonly newest: number | null,
    /** Returns the shard label that is appended to the position in an event ID. */
    private readonly label: () => string,
  ) {}

  /** Starts sending. A client that reconnects before the first change resumes at `from`. */
  begin(reader: ChangeReader, from: Position): void {
    this.reader = reader;
    const { response } = this;
    beginStream(response, 'text/event-stream');
    response.on('drain', () => this.feed.resume(reader));
    this.sendPosition(positionText(from));
    this.every(aliveMs, () => this.sendPosition());
    if (this.newest !== null) this.every(newestIntervalMs, () => this.sendKept());
  }

  private every(ms: number, send: () => void): void {
    const cancel = this.clock.every(ms, () => {
      try {
        send();
      } catch (error) {
        this.feed.fail(this.reader!, error);
      }
    });
    this.cancels.push(cancel);
  }

  /**
   * Sends an ID without data. That doesn't fire an event in the client, but it updates the position
   * from which the client resumes after reconnecting.
   */
  private sendPosition(id = this.feed.positionOf(this.reader!)): void {
    if (this.kept.length > 0 || this.response.writableNeedDrain) return;
    this.response.write(`id: ${id}${this.label()}\n\n`);
  }

  get isFull(): boolean {
    return this.newest === null && this.response.writableNeedDrain;
  }

  take(changes: readonly Change[], skipped: number): void {
    if (this.newest === null) return this.send(changes, skipped);
    const all = [...this.kept, ...changes];
    this.kept = all.slice(-this.newest);
    this.skipped += skipped + all.length - this.kept.length;
  }

  private sendKept(): void {
    if (this.kept.length === 0 || this.response.writableNeedDrain) return;
    this.send(this.kept, this.skipped);
    this.kept = [];
    this.skipped = 0;
  }

  private send(changes: readonly Change[], skipped: number): void {
    const part: ChangesPart = { changes: changes.map(shown), skipped };
    const id = this.feed.positionOf(this.reader!);
    this.response.write(`id: ${id}${this.label()}\ndata: ${JSON.stringify(part)}\n\n`);
  }

  end(why: Ending): void {
    if (this.hasEnded || this.response.destroyed) return;
    this.hasEnded = true;
    this.response.write(`event: ${why}\ndata: ${JSON.stringify({ error: endings[why] })}\n\n`);
    this.onEnd();
  }

  close(): void {
    for (const cancel of this.cancels) cancel();
    if (this.reader !== null) this.feed.leave(this.reader);
    if (this.response.destroyed) return;
    this.response.end();
    // A client that has not read the answer by now may never do so.
    const cancel = this.clock.after(limits.lingerMsMax, () => this.response.destroy());
    this.response.once('close', cancel);
  }
}

function refusalOf(why: NoReader, status: NodeStatus): HttpError {
  if (why === 'full') return busy('too many others follow changes');
  if (why === 'not-now') return busy(feedRefusalCause(status));
  return new HttpError(410, `too old: ${endings['too-old']}`);
}

/** Returns the error message for an invalid position, or null if it is valid. */
function positionFault(text: string): string | null {
  const isValid = positionIn(withoutLabel(text)) !== null;
  return isValid ? null : 'after must be the id of an event, or the index of a log entry';
}

function lastIdIn({ query, request }: Exchange): string | null {
  const text = query.text('after') ?? request.headers['last-event-id'];
  if (text === undefined) return null;
  const error = positionFault(String(text));
  if (error !== null) throw new HttpError(400, error);
  return String(text);
}

function wantedIn({ query }: Exchange): Wanted {
  return {
    database: query.number('db'),
    match: query.bytes('match'),
    only: query.choice('only', ['set', 'gone']),
    newest: query.number('newest'),
  };
}

interface Parts {
  readonly feed: ChangeFeed;
}

async function giveChanges(exchange: Exchange<Parts>): Promise<void> {
  const { caller, request, response, server } = exchange;
  const changes = exchange.parts.feed;
  const [wanted, id] = [wantedIn(exchange), lastIdIn(exchange)];
  if (await atIssuer(exchange, id, 410)) return;
  const after = id === null ? null : positionIn(withoutLabel(id));
  // A HEAD request would wait forever, because it gets no events.
  if (request.method === 'HEAD') return sendNoContent(response);
  const stream = new EventStream(response, changes, server.clock, wanted.newest, () =>
    ownLabel(exchange),
  );
  const over = new Promise<void>((resolve) => {
    response.once('close', resolve);
    caller.onClose = resolve;
    stream.onEnd = resolve;
  });
  const reader = await changes.follow(wanted, caller.client.session.user, after, stream);
  if (typeof reader === 'string') throw refusalOf(reader, server.group.status);
  request.resume();
  caller.client.session.follows = true;
  try {
    // With the `newest` parameter, the first batch may include recent changes from before this ID.
    stream.begin(reader, after ?? changes.now);
    await over;
    if (!caller.client.isAuthenticated) stream.end('denied');
  } finally {
    stream.close();
  }
}

export const changeRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/changes',
    operation: 'followChanges',
    about:
      'Changes to keys as they happen, in the order of the log, as server-sent events. The id ' +
      'of an event is a log position, which is the same at every node. An event `too-old`, ' +
      '`denied` or `failed` is the last one.',
    access: 'user',
    // Readers get changes of the keys on which they may run TYPE.
    rights: ['scan', 'type'],
    hasOwnClient: true,
    headers: [
      {
        name: 'Last-Event-ID',
        type: 'string',
        about: 'Like `after`, which takes precedence if both are given.',
      },
    ],
    gives: { type: 'text/event-stream' },
    parameters: [
      { name: 'db', type: 'integer', about: 'Only changes in this database.' },
      { name: 'match', type: 'string', about: 'Only keys that match this pattern, as in KEYS.' },
      {
        name: 'only',
        type: 'string',
        values: ['set', 'gone'],
        about:
          '`set`: only changes after which the key exists; `gone`: only changes after which it ' +
          'does not.',
      },
      {
        name: 'after',
        type: 'string',
        fault: positionFault,
        about: 'Continues after this log position: the id of an event, as in `Last-Event-ID`.',
      },
      {
        name: 'newest',
        type: 'integer',
        least: 1,
        most: limits.httpPageKeysMax,
        about:
          'For people: sends at most this many changes, a few times a second, and the number ' +
          'of skipped ones.',
      },
    ],
    answers: {
      200: 'Events. The data of each is an object with `changes` and `skipped`.',
      410: 'Too old: the changes after this position are no longer buffered. Read all keys again.',
      503: 'The node does not know all changes yet, or is busy. Try again.',
    },
    handle: giveChanges,
  },
];
