/** Runs commands for a request and turns their error replies into HTTP errors. */
import type { Args } from '../../resp/args.js';
import type { Reply } from '../../resp/reply.js';
import { commandOf, type Word } from '../../resp/words.js';
import type { Server } from '../../server/server.js';
import type { Caller } from './caller.js';
import { errorOfReply } from './http-error.js';

/** Runs one command. Throws HttpError if it is refused or fails. */
export async function ask(caller: Caller, ...words: readonly Word[]): Promise<Reply> {
  return throwIfError(await caller.ask(commandOf(...words)));
}

/** Returns the replies of the commands, or the first error that has prevented the transaction. */
export async function runTransaction(caller: Caller, commands: readonly Args[]): Promise<Reply> {
  const begun = await caller.ask(commandOf('MULTI'));
  if (begun instanceof Error) return begun;
  const queued = commands.map((command) => caller.ask(command));
  const done = await caller.ask(commandOf('EXEC'));
  return (await Promise.all(queued)).find((reply) => reply instanceof Error) ?? done;
}

/** Throws HttpError if the reply is an error. */
export function throwIfError(reply: Reply): Reply {
  if (reply instanceof Error) throw errorOfReply(reply);
  return reply;
}

/** Returns null if the user lacks the permission. Throws HttpError for other errors. */
export function nullIfDenied(reply: Reply): Reply {
  return reply instanceof Error && reply.message.startsWith('NOPERM ') ? null : throwIfError(reply);
}

/**
 * Like Caller.ask(), for optional details about a key. Returns null if the user may not run the
 * command. That isn't recorded in ACL LOG, because the user didn't ask for the command. For a
 * subcommand, `name` has the form `memory|usage`.
 */
export function askIfAllowed(
  { caller, server }: { readonly caller: Caller; readonly server: Pick<Server, 'table'> },
  name: string,
  key: Uint8Array,
): Promise<Reply> {
  const command = commandOf(...name.split('|'), key);
  const denial = caller.client.user.check(server.table.named(name)!, command);
  return denial === null ? caller.ask(command) : Promise.resolve(null);
}
