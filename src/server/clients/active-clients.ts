/**
 * Tracks the clients that can contribute to INFO's statistics. Some applications send INFO for
 * every web page, so its cost must not grow with the number of idle connections.
 */
import type { Client } from './client.js';

export class ActiveClients {
  private readonly clients = new Set<Client>();

  /** A client calls this when it receives or sends anything while `isListedActive` is false. */
  add(client: Client): void {
    client.isListedActive = true;
    if (!client.closed) this.clients.add(client);
  }

  forget(client: Client): void {
    this.clients.delete(client);
  }

  /** Returns all clients that hold memory, wait, watch keys or have subscriptions. */
  values(): Iterable<Client> {
    for (const client of this.clients) {
      if (!isIdle(client)) continue;
      client.isListedActive = false;
      this.clients.delete(client);
    }
    return this.clients;
  }
}

function isIdle(client: Client): boolean {
  const { session, stall, pending } = client;
  // An HTTP request's client can gain memory without calling add(), so it always stays in the set.
  if (session.endsWithLogin || stall !== null || pending > 0 || client.listens) return false;
  return session.blocked === null && session.watchCount === 0 && client.buffers.totalBytes === 0;
}
