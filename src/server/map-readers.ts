/**
 * Detects programs that run in cluster mode, by remembering which ones have asked this node for the
 * slot map. It tracks programs instead of connections, because they ask on one connection, send
 * their commands on others, and may never ask again.
 */
import type { Client } from './clients/client.js';
import { serverLimits } from './limits.js';

/** Maximum length of the names that clients choose. */
const nameCharsMax = 64;
/** A one-off tool sends at most this many commands: PING, AUTH, READONLY and its query. */
const toolCommandsMax = 4;

/** Identifies a program by host, user and client library, which all its connections share. */
export function programOf({ host, session }: Client): string {
  const library = session.libraryName.slice(0, nameCharsMax);
  return `${host} user=${session.user.name.slice(0, nameCharsMax)}${library && ` lib=${library}`}`;
}

export class MapReaders {
  /** Ordered from the least to the most recent request, so that the oldest is evicted first. */
  readonly programs = new Set<string>();

  add(client: Client): void {
    if (client.session.endsWithLogin) return;
    const { programs } = this;
    const program = programOf(client);
    programs.delete(program);
    programs.add(program);
    if (programs.size > serverLimits.mapReadersMax) programs.delete(programs.keys().next().value!);
  }

  /**
   * Use this for CLUSTER NODES, which the CLI and operators also send. It skips clients that look
   * like one-off tools, which give no library name and only send a few commands.
   */
  addUnlessTool(client: Client): void {
    if (client.session.libraryName !== '' || client.commands > toolCommandsMax) this.add(client);
  }
}
