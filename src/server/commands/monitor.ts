/** MONITOR, which streams all commands that clients send to this node. */
import type { SecurityLog } from '../acl/security-log.js';
import { type LocalSpec, local } from '../local-spec.js';
import type { Monitors } from '../pushes/monitors.js';

export interface MonitorCommandParts {
  readonly monitors: Monitors;
  readonly securityLog: SecurityLog;
}

export function monitorCommands({ monitors, securityLog }: MonitorCommandParts): LocalSpec[] {
  const described = {
    group: 'server',
    acl: ['admin', 'slow', 'dangerous'],
    // Inside a transaction its messages would be mixed with the replies.
    flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi'],
    since: '1.0.0',
    summary: 'Streams commands to this connection as they run.',
  } as const;
  return [
    local('monitor', 1, described, (client, _args, reply) => {
      reply.ok();
      monitors.add(client);
      securityLog.record('monitor-started', client);
    }),
  ];
}
