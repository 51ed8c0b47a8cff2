/** TGCACHE TOKEN, which manages access tokens of users for programs that use HTTP. */

import type { Group } from '../../group/group.js';
import { seenBy } from '../../group/nodes.js';
import { changeRefusal } from '../../group/refusals.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { fieldsOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Acl } from '../acl/acl.js';
import type { SecurityLog } from '../acl/security-log.js';
import type { Client } from '../clients/client.js';
import type { CommandTable } from '../command-table.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';

export interface TokenCommandParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly acl: Acl;
  readonly securityLog: SecurityLog;
}

export function tokenCommands(parts: TokenCommandParts): readonly LocalSpec[] {
  return [
    local(
      'token',
      -3,
      {
        group: 'server',
        acl: ['admin', 'slow', 'dangerous'],
        flags: ['admin', 'noscript', 'stale', 'no_multi', 'skip_slowlog', 'skip_monitor'],
        since: '7.2.4',
        summary: 'Creates, lists and revokes access tokens of users for HTTP.',
        syntax: '<CREATE username | LIST | REVOKE id>',
      },
      (client, args, reply) => token(parts, client, args, reply),
    ),
  ];
}

/**
 * Returns an error unless the client may manage other users' tokens. A token lets its holder log in
 * as its user, so this requires permission to change passwords (ACL SETUSER).
 */
function refusalOfOthers({ acl, table }: TokenCommandParts, client: Client): string | null {
  return acl.refusalOfOther(client, table.named('acl|setuser')!);
}

function token(parts: TokenCommandParts, client: Client, args: Args, reply: ReplySink): Outcome {
  if (args.count === 4 && args.is(2, 'CREATE')) return create(parts, client, args);
  if (args.count === 3 && args.is(2, 'LIST')) return list(parts, client, reply);
  if (args.count === 4 && args.is(2, 'REVOKE')) return revoke(parts, client, args);
  return reply.error('ERR syntax error. Try TGCACHE HELP.');
}

/** Creates a token. Only this reply ever contains it. */
async function create(parts: TokenCommandParts, client: Client, args: Args): Promise<void> {
  const { acl, clock, group } = parts;
  const user = args.text(3);
  let made = '';
  const outcome = await acl.change(client, args, () => {
    const error = user === client.user.name ? null : refusalOfOthers(parts, client);
    if (error !== null) return { error };
    if (acl.find(user) === null) return { error: `ERR there is no user '${args.printed(3, 128)}'` };
    const created = acl.tokens.create(user, clock.wallMs());
    if (typeof created === 'string') return { error: created };
    made = created.token;
    return created.pairs;
  });
  const details = { target: user, token: made.split('_', 1)[0] };
  parts.securityLog.recordChange('token-created', client, outcome, details);
  if (outcome === null) client.reply.text(made);
  else client.reply.error(changeRefusal(outcome, seenBy(client, group), args));
}

async function revoke(parts: TokenCommandParts, client: Client, args: Args): Promise<void> {
  const { acl, group } = parts;
  let revoked = 0;
  let details = {};
  const outcome = await acl.change(client, args, () => {
    const existing = acl.tokens.all.find(({ id }) => id === args.text(3));
    const isOwn = existing === undefined || existing.user === client.user.name;
    const error = isOwn ? null : refusalOfOthers(parts, client);
    if (error !== null) return { error };
    const pairs = acl.tokens.revoke(args.text(3));
    revoked = pairs.length;
    details = { target: existing?.user, token: existing?.id };
    return pairs;
  });
  if (revoked > 0) parts.securityLog.recordChange('token-revoked', client, outcome, details);
  if (outcome === null) client.reply.integer(revoked);
  else client.reply.error(changeRefusal(outcome, seenBy(client, group), args));
}

function list({ acl, table }: TokenCommandParts, { user: asking }: Client, reply: ReplySink): void {
  const seesAll = asking.mayRun(table.named('acl|setuser')!);
  const tokens = acl.tokens.all.filter(({ user }) => seesAll || user === asking.name);
  writeValue(
    reply,
    tokens.map(({ id, user, createdMs }) => fieldsOf({ id, user, 'created-ms': createdMs })),
  );
}
