/** Streams a backup from a running cluster. It prefers a follower, because the leader is busier. */

import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { ErrorReply } from '../../net/resp-client.js';
import type { Login } from '../client/login.js';
import { errorForPeople, isUserRefused } from '../client/refusals.js';
import { RespSession } from '../client/resp-session.js';
import { followersFirst, rankedNodes } from '../client/status.js';
import { CommandError } from '../command-error.js';

/**
 * The timeout for each request. A node normally answers within a second, and the rest is a margin
 * for one that is very busy.
 */
export const answerMs = 30_000;

/** The node failed or couldn't continue, but a retry on another node may succeed. */
export class Interrupted extends CommandError {}

export interface BackupSource {
  readonly address: string;
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Tells the cluster that the backup is stored, so that it can report its latest backup's age. */
  done(): Promise<void>;
  close(): void;
}

/** Starts a backup on the first member that accepts it. */
export async function openBackupSource(
  given: readonly HostPort[],
  login: Login,
): Promise<BackupSource> {
  let failure: Error = new CommandError('no node was specified');
  for (const address of await rankedNodes(given, login, followersFirst)) {
    try {
      return await begin(address, login);
    } catch (error) {
      // Keep a node's error reply, which is more useful than a later connection error.
      if (!(failure instanceof ErrorReply)) failure = error as Error;
      if (isUserRefused(failure)) break;
    }
  }
  throw new CommandError(`could not start a backup: ${errorForPeople(failure.message)}`);
}

async function begin(address: HostPort, login: Login): Promise<BackupSource> {
  const name = formatHostPort(address);
  const session = await RespSession.open(address, login, answerMs).catch((error: Error) => {
    throw error instanceof ErrorReply ? error : new Error(`${name}: ${error.message}`);
  });
  try {
    await session.ask(['TGCACHE', 'BACKUP', 'START'], answerMs);
  } catch (error) {
    session.close();
    throw error;
  }
  return sourceOn(session, name);
}

/** Wraps a connection on which a backup has already been started. */
export function sourceOn(session: RespSession, name: string): BackupSource {
  const ask = (word: string) => session.ask(['TGCACHE', 'BACKUP', word], answerMs);
  return {
    address: name,
    pieces: piecesFrom(name, () => ask('NEXT')),
    done: async () => void (await ask('DONE')),
    close: () => session.close(),
  };
}

async function* piecesFrom(
  name: string,
  next: () => Promise<unknown>,
): AsyncGenerator<Uint8Array, void, void> {
  for (;;) {
    const piece = await next().catch((error: Error) => {
      throw new Interrupted(`the backup from ${name} was interrupted: ${error.message}`);
    });
    if (piece === null) return;
    // An empty piece means that the node is still writing its snapshot.
    if (Buffer.isBuffer(piece) && piece.length > 0) yield piece;
  }
}
