/** CLIENT and its subcommands. */

import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Client } from '../clients/client.js';
import { describeClient } from '../clients/describe-client.js';
import { shownMax } from '../command-checks.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import type { Tracking } from '../pushes/tracking.js';
import { admin, type ClientControlParts, clientControlCommands } from './client-control.js';
import { filteredClients, filterSyntax } from './client-filters.js';
import { nameFault } from './connection.js';
import { type MaintenanceCommandParts, maintenanceCommands } from './maintenance.js';
import { type TrackingCommandParts, trackingCommands } from './tracking.js';

export interface ClientCommandParts
  extends ClientControlParts,
    MaintenanceCommandParts,
    TrackingCommandParts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly tracking: Tracking;
}

export function clientCommands(parts: ClientCommandParts): LocalSpec[] {
  const described = {
    acl: ['slow', 'connection'],
    flags: ['noscript', 'loading', 'stale'],
    since: '2.4.0',
    summary: 'Inspects and controls client connections.',
  } as const;
  return [
    container('client', described, [
      local('id', 2, { summary: "Returns this connection's ID." }, (client, _args, reply) =>
        reply.integer(client.id),
      ),
      local(
        'getname',
        2,
        { summary: "Returns this connection's name." },
        (client, _args, reply) => {
          if (client.session.name === '') reply.nil();
          else reply.text(client.session.name);
        },
      ),
      local(
        'setname',
        3,
        { summary: 'Names this connection.', syntax: 'connection-name' },
        setName,
      ),
      local(
        'setinfo',
        4,
        {
          summary: "Records the name or version of this connection's client library.",
          syntax: '<LIB-NAME libname | LIB-VER libver>',
        },
        setInfo,
      ),
      local('info', 2, { summary: 'Describes this connection.' }, (client, _args, reply) =>
        reply.verbatim('txt', `${describeClient(client, parts.tracking, parts.clock.wallMs())}\n`),
      ),
      local(
        'list',
        -2,
        {
          ...admin,
          summary: 'Describes each client connected to this node.',
          syntax: filterSyntax,
        },
        (client, args, reply) => list(parts, client, args, reply),
      ),
      ...trackingCommands(parts),
      ...maintenanceCommands(parts),
      ...clientControlCommands(parts),
      {
        ...onOff(
          'no-evict',
          'Sets whether this connection is exempt from client eviction.',
          (client, on) => {
            client.session.noEvict = on;
          },
        ),
        ...admin,
      },
      onOff(
        'no-touch',
        "Sets whether this connection's reads avoid marking keys as used.",
        (client, on) => {
          client.session.noTouch = on;
        },
      ),
    ]),
  ];
}

function setName(client: Client, args: Args, reply: ReplySink): void {
  const name = args.text(2);
  const fault = nameFault('Client names', name);
  if (fault !== null) return reply.error(fault);
  client.session.name = name;
  reply.ok();
}

function setInfo(client: Client, args: Args, reply: ReplySink): void {
  const value = args.text(3);
  const attribute = args.text(2).toLowerCase();
  if (attribute !== 'lib-name' && attribute !== 'lib-ver') {
    return reply.error(`ERR Unrecognized option '${args.text(2, shownMax)}'`);
  }
  const fault = nameFault(attribute, value);
  if (fault !== null) return reply.error(fault);
  if (attribute === 'lib-name') client.session.libraryName = value;
  else client.session.libraryVersion = value;
  reply.ok();
}

function onOff(
  name: string,
  summary: string,
  set: (client: Client, on: boolean) => void,
): LocalSpec {
  return local(name, 3, { summary, syntax: '<ON | OFF>' }, (client, args, reply) => {
    if (!args.is(2, 'ON') && !args.is(2, 'OFF')) return reply.error('ERR syntax error');
    set(client, args.is(2, 'ON'));
    reply.ok();
  });
}

function list(parts: ClientCommandParts, caller: Client, args: Args, reply: ReplySink): void {
  const chosen = filteredClients(parts, caller, args, 'list');
  if (typeof chosen === 'string') return reply.error(chosen);
  reply.verbatim(
    'txt',
    chosen
      .map((client) => `${describeClient(client, parts.tracking, parts.clock.wallMs())}\n`)
      .join(''),
  );
}
