/**
 * TGCACHE INPUT, which lets a client distinguish a slow upload from a dead connection. The client
 * can't see how much of a command has arrived, so it asks the node on a second connection.
 */

import { noAuth } from '../../group/refusals.js';
import type { Clock } from '../../ports.js';
import type { Client } from '../clients/client.js';
import { type LocalSpec, local } from '../local-spec.js';

export interface InputCommandParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly senders: { readonly base: number };
  readonly clock: Clock;
}

export function inputCommand({ clients, senders, clock }: InputCommandParts): LocalSpec {
  return local(
    'input',
    -2,
    {
      group: 'server',
      acl: ['connection', 'fast'],
      // See identity.ts for why this has `no_auth`.
      flags: ['fast', 'loading', 'stale', 'noscript', 'no_multi', 'no_auth'],
      since: '7.2.4',
      summary: "Returns this connection's handle, or the state of another connection's input.",
      syntax: '[handle [WITHBYTES]]',
    },
    (client, args, reply) => {
      if (!client.isAuthenticated) return reply.error(noAuth);
      const hasBytes = args.count === 4 && args.text(3).toLowerCase() === 'withbytes';
      if (args.count > 3 && !hasBytes) return reply.error('ERR syntax error');
      if (args.count === 2) return reply.text(`${senders.base}-${client.id}`);
      const [, base, id] = /^(\d+)-(\d+)$/.exec(args.text(2)) ?? [];
      const other = clients.get(Number(id));
      const isForeign = other !== undefined && other.user.name !== client.user.name;
      if (base !== String(senders.base) || isForeign) return reply.nil();
      // The reply has the connection's state, its idle time in ms, and with WITHBYTES, the size of
      // its buffered input.
      reply.array(hasBytes ? 3 : 2);
      reply.text(other === undefined ? 'closed' : stateOf(other));
      reply.integer(
        other === undefined ? 0 : Math.max(0, Math.floor(clock.wallMs() - other.lastActiveMs)),
      );
      if (hasBytes) reply.integer(other?.buffers.queryBufferBytes ?? 0);
    },
  );
}

/**
 * `busy` means that the node itself is the reason why nothing is read or answered. Otherwise, the
 * state is `partial` if part of a command has arrived, and `idle` if no input is waiting.
 */
function stateOf(client: Client): 'busy' | 'partial' | 'idle' {
  const { pending, isReady, memory, buffers, isLastInPipeline } = client;
  const isHeldBack = memory.isWaiting || !memory.hasSpace;
  if (pending > 0 || !isReady || isHeldBack || buffers.unreadBytes > 0) return 'busy';
  return isLastInPipeline ? 'idle' : 'partial';
}
