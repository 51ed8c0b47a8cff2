/** The errors for denied commands, with the texts of Redis (getAclErrorMessage). */
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';
import type { Denial } from './selector.js';

/** Returns the error for the client that sent the command. */
export function denialText(denial: Denial, userName: string, command: string): string {
  if (denial.reason === 'command') return `NOPERM ${noCommand(userName, command)}`;
  if (denial.option !== undefined) {
    return `ERR ${denial.option} option of SORT denied due to insufficient ACL permissions.`;
  }
  return `NOPERM No permissions to access a ${denial.reason}`;
}

/** Returns the answer to ACL DRYRUN. */
export function dryRunText(denial: Denial, userName: string, object: string): string {
  if (denial.reason === 'command') return noCommand(userName, object);
  return `User ${userName} has no permissions to access the '${object}' ${denial.reason}`;
}

function noCommand(userName: string, command: string): string {
  return `User ${userName} has no permissions to run the '${command}' command`;
}

const reasonsAtExec: Readonly<Record<Denial['reason'], string>> = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments to the command',
};

/** Returns the error that replaces the reply of a queued command. */
export function execDenialText(denial: Denial): string {
  return `NOPERM ACLs rules changed after this command was queued: ${reasonsAtExec[denial.reason]}`;
}

/**
 * MULTI is allowed because commands pipelined after it would otherwise run without a transaction.
 */
const allowedWhileLoading: ReadonlySet<string> = new Set([
  'info',
  'role',
  'multi',
  'discard',
  'tgcache|slots',
  'tgcache|forward',
  ...'help info keyslot myid myshardid nodes shards slots'
    .split(' ')
    .map((name) => `cluster|${name}`),
]);

/**
 * Returns whether a command may run before the users have been loaded from the log. It may if it
 * needs no permission, reports node or cluster state, or begins or discards a transaction.
 */
export function mayWhileLoading(spec: SpecBase): boolean {
  if (spec.flags.includes('no_auth') || allowedWhileLoading.has(fullName(spec))) return true;
  if (spec.container === 'tgcache') return false;
  return spec.acl.includes('connection') && !spec.acl.includes('dangerous');
}
