/**
 * Checks a command's permissions again after it has waited, because its user may have changed since
 * the command was dispatched.
 */
import { noAuth, usersChanging } from '../../group/refusals.js';
import type { Args } from '../../resp/args.js';
import { forEachQueued, isExec, specByOpcode } from '../../statemachine/api/commands.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { AclClient } from './acl-client.js';
import { hasOldRights } from './script-rights.js';

/** Each check returns null if the user may run the command, and otherwise the error. */
export interface PermissionChecks {
  refusal(client: AclClient, spec: SpecBase, args: Args): string | null;
  execRefusal(client: AclClient, spec: SpecBase, args: Args): string | null;
}

/** Returns an error text, or null if the client may still run the command. */
export function recheckCommand(
  acl: PermissionChecks,
  client: AclClient,
  spec: SpecBase,
  args: Args,
): string | null {
  if (!client.isAuthenticated) return noAuth;
  const { user } = client.session;
  if (!user.unrestricted) {
    const refusal = isExec(spec)
      ? recheckQueued(acl, client, args)
      : acl.refusal(client, spec, args);
    if (refusal !== null) return refusal;
  }
  return hasOldRights(user, spec, args) ? usersChanging : null;
}

/** Checks all queued commands of an EXEC, using its arguments. */
function recheckQueued(acl: PermissionChecks, client: AclClient, args: Args): string | null {
  let refusal: string | null = null;
  forEachQueued(args, (opcode, queued) => {
    refusal ??= acl.execRefusal(client, specByOpcode(opcode), queued);
  });
  return refusal;
}

/** Like recheckCommand(), for a forwarded write that was authorized at log index `index`. */
export function recheckForwarded(
  client: AclClient,
  index: number,
  spec: SpecBase,
  args: Args,
): string | null {
  if (client.session.user.changedIndex <= index) return null;
  // A script, even one in a transaction, was submitted with a copy of its user's permissions.
  // That copy may now be outdated, so ask the client to retry.
  return spec.group === 'scripting' || isExec(spec) ? usersChanging : client.denied(spec, args);
}
