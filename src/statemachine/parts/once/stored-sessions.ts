/**
 * Stores sessions in snapshots, and restores them. A view is copy-on-write: it copies a session
 * before its first change, and so shows the sessions as they were when it was opened.
 *
 * The chunks contain latin1 text. Each session starts with the line `session id secret newest
 * forgotten`. Each of its replies is the line `number length`, followed by the reply itself. For a
 * held reply, that line continues with `heldSinceMs`, and then with its database if it has one.
 * `Session` explains the fields.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { mix } from '../../bytes/fingerprints.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import type { PartView, StoredPart } from '../part.js';
import { textChunk, textInChunk } from '../text-chunks.js';
import {
  emptyRing,
  highestDiscarded,
  type Session,
  Sessions,
  type SessionWatcher,
} from './sessions.js';

const chunkKind = 100;

export const storedSessions: StoredPart<Sessions> = {
  name: 'once-sessions',
  chunkKind,
  openView: (sessions) => new SessionsView(sessions),
  restorer: () => new SessionsRestorer(),
  fingerprint: ({ opened, count, bytes }) => mix(mix(opened, count), bytes),
};

class SessionsView implements PartView, SessionWatcher {
  /** The number of sessions ever opened, and of those that still exist. */
  readonly summary: string | null;
  /**
   * The sessions that are yet to be written, each with its copy if it has changed, or else null.
   */
  private readonly kept: Map<Session, Session | null>;
  private readonly parts: Iterator<string, void, void>;
  private chunks = 0;

  constructor(private readonly sessions: Sessions) {
    this.summary = sessions.opened === 0 ? null : `${sessions.opened} ${sessions.count}`;
    this.kept = new Map(sessions.all.map((session) => [session, null]));
    this.parts = this.walk();
    if (this.kept.size > 0) sessions.watchers.add(this);
  }

  changing(session: Session): void {
    if (this.kept.get(session) === null) this.kept.set(session, copyOf(session));
  }

  next(): Uint8Array | null {
    let text = '';
    while (text.length < agreedLimits.snapshotChunkBytes / 2) {
      const part = this.parts.next();
      if (part.done) break;
      text += part.value;
    }
    return text === '' ? null : textChunk(chunkKind, text, this.chunks++);
  }

  close(): void {
    this.kept.clear();
    this.sessions.watchers.delete(this);
  }

  private *walk(): Generator<string, void, void> {
    for (const [session, kept] of this.kept) {
      const { id, secret, newest, forgotten, answers, held, databases, heldSinceMs } =
        kept ?? copyOf(session);
      this.kept.delete(session);
      yield `session ${id} ${secret} ${newest} ${forgotten}\n`;
      for (let at = highestDiscarded({ newest, forgotten }) + 1; at <= newest; at++) {
        const answer = answers[at & (answers.length - 1)];
        if (answer !== undefined) yield `${at} ${answer.length}\n${answer}`;
      }
      for (const [at, answer] of held) {
        const database = databases.has(at) ? ` ${databases.get(at)}` : '';
        yield `${at} ${answer.length} ${heldSinceMs}${database}\n${answer}`;
      }
    }
  }
}

function copyOf(session: Session): Session {
  const { answers, held, databases } = session;
  return {
    ...session,
    answers: answers.slice(),
    held: new Map(held),
    databases: new Map(databases),
  };
}

export class SessionsRestorer {
  private readonly sessions = new Sessions();
  private chunks = 0;
  private session: Session | null = null;

  take(bytes: Uint8Array): boolean {
    const text = textInChunk(chunkKind, bytes, this.chunks);
    if (text === null) return false;
    this.chunks++;
    this.read(text);
    return true;
  }

  finish(summary: string | null): Sessions {
    const [opened, count] = (summary ?? '0 0').split(' ').map(Number) as [number, number];
    this.endSession();
    const { sessions } = this;
    if (sessions.count !== count) throw corrupt('number of sessions');
    sessions.opened = opened;
    return sessions;
  }

  private read(text: string): void {
    for (let at = 0; at < text.length; ) {
      const lineEnd = text.indexOf('\n', at);
      const [first, second, ...rest] = text.slice(at, lineEnd).split(' ');
      at = lineEnd + 1;
      if (first === 'session') {
        this.endSession();
        this.session = sessionOf(Number(second), rest);
        continue;
      }
      const session = this.session!;
      const answer = text.slice(at, at + Number(second));
      at += answer.length;
      if (rest.length === 0) session.answers[Number(first) & (session.answers.length - 1)] = answer;
      else {
        session.held.set(Number(first), answer);
        session.heldSinceMs = Number(rest[0]);
        if (rest.length > 1) session.databases.set(Number(first), Number(rest[1]));
      }
    }
  }

  private endSession(): void {
    if (this.session !== null) this.sessions.add(this.session);
    this.session = null;
  }
}

function sessionOf(id: number, [secret, newest, forgotten]: readonly string[]): Session {
  const session = {
    id,
    secret: secret!,
    newest: Number(newest),
    forgotten: Number(forgotten),
    answers: [],
    held: new Map(),
    databases: new Map(),
    heldSinceMs: 0,
  };
  return { ...session, answers: emptyRing(session) };
}
