/**
 * Enforces ACLs inside the scripts of restricted users. Each command in a script is checked as if
 * the user had sent it. All nodes must reach the same result whichever users they know, so the log
 * entry carries the user's rules. It also identifies the client, so that the client's node can
 * record any denials.
 */
import { TgError } from '../../errors.js';
import type { Args } from '../../resp/args.js';
import {
  forEachQueued,
  isExec,
  scriptAsUser,
  specByOpcode,
} from '../../statemachine/api/commands.js';
import type { Rights } from '../../statemachine/api/scripts.js';
import { type KeyspaceSpec, type SpecBase, withKeysOfLevel } from '../../statemachine/api/specs.js';
import type { AclCommands } from './acl-commands.js';
import type { CheckedSpec, Denial } from './selector.js';
import type { User } from './user.js';
import { storedRights, storedUser } from './user-settings.js';

/** The texts that Redis adds after "The user executing the script". */
const reasons: Readonly<Record<Denial['reason'], string>> = {
  command: "can't run this command or subcommand",
  key: "can't access at least one of the keys mentioned in the command arguments",
  channel: "can't publish to the channel mentioned in the command",
};

export interface Sender {
  readonly nodeId: string;
  readonly clientId: number;
  readonly userName: string;
  readonly rules: string;
}

/** The first three fields contain no spaces. */
const stored = /^(\S+) (\d+) (\S+) (.*)$/s;

export function senderIn(text: string): Sender {
  const found = stored.exec(text);
  if (found === null) throw new TgError('UNKNOWN_FORMAT', 'the log names no sender of a script');
  const [, nodeId, clientId, userName, rules] = found;
  return { nodeId: nodeId!, clientId: Number(clientId), userName: userName!, rules: rules! };
}

/**
 * Returns the permission checks for a script. Releases can disagree about which arguments are keys
 * (older ones don't know SET's GUARD keys, for example), so the checks use the rules of the
 * cluster's `level`, and all members decide alike. `onRefusal` is called when a command is denied,
 * but not when the script merely asks whether it would be allowed.
 */
export function rightsOf(
  { userName, rules }: Sender,
  level: number,
  commands: AclCommands,
  table: { named(name: string): CheckedSpec | null },
  onRefusal: (denial: Denial, spec: SpecBase, args: Args) => void,
): Rights {
  const user = storedUser(userName, rules, commands);
  return {
    refusal: (name, args) => {
      const spec = table.named(name);
      if (spec === null) return reasons.command;
      const denial = user.check(withKeysOfLevel(spec, level), args);
      if (denial === null) return null;
      onRefusal(denial, spec, args);
      return reasons[denial.reason];
    },
    allows: (name, args) => {
      const spec = table.named(name);
      return spec !== null && user.check(withKeysOfLevel(spec, level), args) === null;
    },
  };
}

export interface Sent<Spec extends SpecBase> {
  readonly spec: Spec;
  readonly args: Args;
}

/**
 * Returns the command to submit: the given one, or for scripts of restricted users one that
 * includes the rules.
 */
export function withRights<Spec extends SpecBase>(
  nodeId: string,
  { id, session: { user } }: { readonly id: number; readonly session: { readonly user: User } },
  spec: Spec,
  args: Args,
): Sent<Spec | KeyspaceSpec> {
  if (spec.group !== 'scripting' || user.unrestricted) return { spec, args };
  const twin = scriptAsUser(spec);
  if (twin === null) return { spec, args };
  const sender = `${nodeId} ${id} ${user.name} ${storedRights(user)}`;
  return { spec: twin, args: args.with(sender) };
}

/**
 * Returns whether a command from withRights() is a script whose user's permissions have since
 * changed, or a transaction that contains such a script.
 */
export function hasOldRights(user: User, spec: SpecBase, args: Args): boolean {
  if (isExec(spec)) {
    let isOld = false;
    forEachQueued(args, (opcode, queued) => {
      isOld ||= hasOldRights(user, specByOpcode(opcode), queued);
    });
    return isOld;
  }
  const twin = spec.group === 'scripting' ? scriptAsUser(spec) : null;
  if (twin === null) return false;
  // The script carries no rules, so its user was unrestricted when it was submitted.
  if (twin !== spec) return !user.unrestricted;
  const { userName, rules } = senderIn(args.text(args.count - 1));
  // AUTH inside the transaction may have changed the user since.
  return userName === user.name && rules !== storedRights(user);
}
