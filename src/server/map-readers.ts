/**
 * Remembers which programs have asked this node for the slot map, as only those in cluster mode do.
 * They ask on one connection and send commands on others, and may never ask again.
 */
import type { Client } from './clients/client.js';
import { serverLimits } from './limits.js';

/** Maximum length of the names that clients choose. */
const nameCharsMax = 64;
/** The commands of a tool that connects for one question: PING, AUTH, READONLY and the question. */
const toolCommandsMax = 4;

/** Returns a text that is the same for all connections of a program. */
export function programOf({ host, session }: Client): string {
  const library = session.libraryName.slice(0, nameCharsMax);
  return `${host} user=${session.user.name.slice(0, nameCharsMax)}${library && ` lib=${library}`}`;
}

export class MapReaders {
  /** The one that has asked last comes last. */
  readonly programs = new Set<string>();

  add(client: Client): void {
    // HTTP requests are no Redis clients.
    if (client.session.endsWithLogin) return;
    const { programs } = this;
    const program = programOf(client);
    programs.delete(program);
    programs.add(program);
    if (programs.size > serverLimits.mapReadersMax) programs.delete(programs.keys().next().value!);
  }

  /** For CLUSTER NODES, which the command line and operators send too. */
  addUnlessTool(client: Client): void {
    if (client.session.libraryName !== '' || client.commands > toolCommandsMax) this.add(client);
  }
}
