/**
 * CLIENT MAINT_NOTIFICATIONS, which sets whether a client is notified when it should move to
 * another node.
 */
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Client } from '../clients/client.js';
import type { Maintenance } from '../clients/maintenance.js';
import { type LocalSpec, local } from '../local-spec.js';

export interface MaintenanceCommandParts {
  readonly maintenance: Maintenance;
}

/**
 * The accepted endpoint types. A node has a single address for clients, which is sent for all types
 * except `none`.
 */
const endpointTypes: ReadonlySet<string> = new Set([
  'internal-ip',
  'internal-fqdn',
  'external-ip',
  'external-fqdn',
  'none',
]);

export function maintenanceCommands(parts: MaintenanceCommandParts): LocalSpec[] {
  return [
    local(
      'maint_notifications',
      -3,
      {
        since: '7.2.4',
        summary: 'Sets whether the client is notified when it should move to another node.',
        syntax: '<ON [moving-endpoint-type type] | OFF>',
      },
      (client, args, reply) => maintNotifications(parts, client, args, reply),
    ),
  ];
}

function maintNotifications(
  { maintenance }: MaintenanceCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): void {
  if (args.is(2, 'OFF') && args.count === 3) {
    maintenance.turnOff(client);
    return reply.ok();
  }
  const given = args.count === 5 && args.is(3, 'MOVING-ENDPOINT-TYPE');
  if (!args.is(2, 'ON') || !(given || args.count === 3)) return reply.error('ERR syntax error');
  if (client.protocol !== 3) {
    return reply.error('ERR CLIENT MAINT_NOTIFICATIONS needs RESP3: send HELLO 3 first');
  }
  const type = given ? args.text(4).toLowerCase() : 'external-ip';
  if (!endpointTypes.has(type)) return reply.error(`ERR unknown moving-endpoint-type '${type}'`);
  maintenance.turnOn(client, type === 'none' ? 'none' : 'address');
  reply.ok();
}
