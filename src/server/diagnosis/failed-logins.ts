/**
 * Reports repeated failed logins. This is a notice rather than a finding, so that a stranger can't
 * make `cluster status --check` fail by guessing passwords.
 */
import { notice } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import type { AclLog } from '../acl/acl-log.js';

/** Fewer failures than this are probably typing mistakes. */
const failuresMin = 10;
/** How long a series of failures stays reported after the last one. */
const recentMs = 300_000;

export function findFailedLogins(nodeId: string, log: AclLog, nowMs: number): Finding[] {
  const failures = log
    .newest(Number.POSITIVE_INFINITY)
    .filter(({ reason, updatedMs }) => reason === 'auth' && nowMs - updatedMs < recentMs)
    .reduce((sum, { count }) => sum + count, 0);
  if (failures < failuresMin) return [];
  return [
    notice(
      'failed-logins',
      nodeId,
      `At least ${failuresMin} logins have failed recently. An application may have an old ` +
        'password, or someone may be guessing one.',
      'Run ACL LOG there to see the users and their addresses.',
    ),
  ];
}
