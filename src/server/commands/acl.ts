/** ACL and its subcommands, which manage users and their permissions (see ../acl/). */

import type { Group } from '../../group/group.js';
import { seenBy } from '../../group/nodes.js';
import { changeRefusal } from '../../group/refusals.js';
import type { Clock, Random } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import {
  doubleOf,
  type FieldValue,
  fieldsOf,
  setOf,
  writeFields,
  writeValue,
} from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { fullName } from '../../statemachine/api/specs.js';
import type { Acl } from '../acl/acl.js';
import type { AclOutcome } from '../acl/acl-changes.js';
import { aclCategories, categoryOf } from '../acl/acl-commands.js';
import { hasSpaces } from '../acl/acl-fault.js';
import type { AclLogEntry } from '../acl/acl-log.js';
import { dryRunText } from '../acl/denials.js';
import { randomPassword } from '../acl/passwords.js';
import { rulesForLog, type SecurityLog } from '../acl/security-log.js';
import type { Selector } from '../acl/selector.js';
import { mergeSelectors } from '../acl/user.js';
import type { Client } from '../clients/client.js';
import { wrongArity } from '../command-checks.js';
import { arityFits, type CommandTable, subcommandsOf } from '../command-table.js';
import { container, type LocalSpec, local, type Outcome, wrongSubcommand } from '../local-spec.js';
import { withoutAttempt } from '../once.js';

export interface AclCommandParts {
  readonly random: Random;
  readonly group: Group;
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly acl: Acl;
  readonly securityLog: SecurityLog;
}

const shared = {
  group: 'server',
  since: '6.0.0',
  acl: ['slow'],
  flags: ['noscript', 'loading', 'stale'],
} as const;
const admin = {
  ...shared,
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', ...shared.flags],
} as const;
/** Changes have their own log entry, so they cannot be part of a transaction. */
const change = { ...admin, flags: [...admin.flags, 'no_multi'] } as const;
const logDescribed = {
  ...admin,
  summary: 'Lists denied commands and failed logins.',
  syntax: '[count | RESET]',
} as const;

const genpassBits = 256;
const genpassBitsMax = 4096;

export function aclCommands(parts: AclCommandParts): LocalSpec[] {
  const described = { ...shared, summary: 'Manages users and their permissions.' };
  const subcommands = [...readingCommands(parts), ...changingCommands(parts)];
  return [container('acl', described, subcommands)];
}

function readingCommands(parts: AclCommandParts): LocalSpec[] {
  return [
    local(
      'cat',
      -2,
      {
        ...shared,
        summary: 'Lists the ACL categories, or the commands in one category.',
        syntax: '[category]',
      },
      (_client, args, reply) => cat(parts, args, reply),
    ),
    local(
      'dryrun',
      -4,
      {
        ...admin,
        since: '7.0.0',
        summary: 'Checks whether a user may run a command, without running it.',
        syntax: 'username command [arg [arg ...]]',
      },
      (_client, args, reply) => dryRun(parts, args, reply),
    ),
    local(
      'genpass',
      -2,
      { ...shared, summary: 'Generates a random password.', syntax: '[bits]' },
      (_client, args, reply) => genpass(parts, args, reply),
    ),
    local(
      'getuser',
      3,
      { ...admin, summary: 'Returns the rules of a user.', syntax: 'username' },
      (_client, args, reply) => getUser(parts, args, reply),
    ),
    local(
      'list',
      2,
      { ...admin, summary: 'Lists the users with their rules.' },
      (_client, _args, reply) => {
        const { acl } = parts;
        const rules = acl.all.map((user) => ['user', user.name, ...acl.effective(user).rules]);
        writeValue(
          reply,
          rules.map((words) => words.join(' ')),
        );
      },
    ),
    local(
      'users',
      2,
      { ...admin, summary: 'Lists the names of the users.' },
      (_client, _args, reply) =>
        writeValue(
          reply,
          parts.acl.all.map(({ name }) => name),
        ),
    ),
    local(
      'whoami',
      2,
      { ...shared, summary: 'Returns the user of this connection.' },
      (client, _args, reply) => reply.text(client.session.user.name),
    ),
    local('log', -2, logDescribed, (client, args, reply) => aclLog(parts, client, args, reply)),
  ];
}

function changingCommands(parts: AclCommandParts): LocalSpec[] {
  return [
    local(
      'setuser',
      -3,
      {
        ...change,
        summary: 'Creates or changes a user, on all nodes.',
        syntax: 'username [rule [rule ...]]',
      },
      (client, args, reply) => setUser(parts, client, args, reply),
    ),
    local(
      'deluser',
      -3,
      {
        ...change,
        summary: 'Deletes users on all nodes and closes their connections.',
        syntax: 'username [username ...]',
      },
      (client, args, reply) => deleteUsers(parts, client, args, reply),
    ),
    ...['load', 'save'].map((name) =>
      local(
        name,
        2,
        {
          ...admin,
          summary: `Always fails: users are stored in the log, so there is no ACL file to ${name}.`,
        },
        (_client, _args, reply) => reply.error(noAclFile),
      ),
    ),
  ];
}

const noAclFile =
  'ERR This Redis instance is not configured to use an ACL file. tgcache stores users in the ' +
  'replicated log, so every ACL SETUSER is already saved on all nodes.';

function cat(parts: AclCommandParts, args: Args, reply: ReplySink): void {
  if (args.count > 3) return reply.error(wrongSubcommand('acl', args));
  if (args.count === 2) return writeValue(reply, aclCategories);
  const category = categoryOf(`@${args.text(2)}`);
  if (category === null) {
    return reply.error(`ERR Unknown category '${args.printed(2, 128)}'`);
  }
  const { commands } = parts.acl;
  const found = [...commands.all].filter((spec) => spec.acl.includes(category));
  writeValue(reply, found.map(fullName));
}

function genpass({ random }: AclCommandParts, args: Args, reply: ReplySink): void {
  if (args.count > 3) return reply.error(wrongSubcommand('acl', args));
  const given = args.count === 3 ? args.text(2) : String(genpassBits);
  if (!/^-?\d{1,15}$/.test(given)) {
    return reply.error('ERR value is not an integer or out of range');
  }
  const bits = Number(given);
  if (bits < 1 || bits > genpassBitsMax) {
    return reply.error(
      'ERR ACL GENPASS argument must be the number of bits for the output password, a positive ' +
        `number up to ${genpassBitsMax}`,
    );
  }
  reply.text(randomPassword(bits, random));
}

function getUser(parts: AclCommandParts, args: Args, reply: ReplySink): void {
  const acl = parts.acl;
  const found = acl.find(args.text(2));
  if (found === null) return reply.nil();
  const user = acl.effective(found);
  const [root, ...others] = user.selectors;
  writeFields(reply, {
    flags: setOf(user.flags),
    passwords: user.passwords,
    ...rulesOf(root!),
    selectors: others.map((selector) => fieldsOf(rulesOf(selector))),
  });
}

function rulesOf({ commands, keys, channels }: Selector) {
  return {
    commands: commands.describe(),
    keys: keys.describe(),
    channels: channels.describe(),
  };
}

function dryRun(parts: AclCommandParts, args: Args, reply: ReplySink): void {
  const { acl, table } = parts;
  const user = acl.find(args.text(2));
  if (user === null) return reply.error(`ERR User '${args.printed(2)}' not found`);
  const inner = withoutAttempt(args.from(3));
  const named = table.find(inner);
  const subcommands = named === null || inner.count < 2 ? [] : subcommandsOf(named);
  const sub = subcommands.find(({ name }) => name === inner.text(1).toLowerCase());
  const spec = subcommands.length > 0 ? (sub ?? null) : named;
  if (spec === null) return reply.error(`ERR Command '${inner.printed(0)}' not found`);
  if (!arityFits(spec.arity, inner.count)) {
    return reply.error(wrongArity(fullName(spec)));
  }
  const denial = user.check(spec, inner);
  if (denial === null) return reply.ok();
  const { reason, index } = denial;
  const object = reason === 'command' ? fullName(spec) : inner.text(index);
  reply.text(dryRunText(denial, user.name, object));
}

function setUser(parts: AclCommandParts, client: Client, args: Args, reply: ReplySink): Outcome {
  const name = args.text(2);
  if (hasSpaces(name)) {
    return reply.error("ERR Usernames can't contain spaces or null characters");
  }
  const rules = mergeSelectors(args.texts(3));
  if ('open' in rules) {
    return reply.error(`ERR Unmatched parenthesis in acl selector starting at '${rules.open}'.`);
  }
  const done = parts.acl.setUser(client, args, name, rules).then((outcome) => {
    const details = { target: name, rules: rulesForLog(rules) };
    parts.securityLog.recordChange('user-changed', client, outcome, details);
    return outcome;
  });
  return answer(parts, client, args, done, (sink) => sink.ok());
}

function deleteUsers(
  parts: AclCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  const names = args.texts(2);
  if (names.includes('default')) return reply.error("ERR The 'default' user cannot be removed");
  let deleted: readonly string[] = [];
  const done = parts.acl
    .deleteUsers(client, args, names, (present) => {
      deleted = present;
    })
    .then((outcome) => {
      if (deleted.length === 0) return outcome;
      parts.securityLog.recordChange('users-deleted', client, outcome, { targets: deleted });
      return outcome;
    });
  return answer(parts, client, args, done, (sink) => sink.integer(deleted.length));
}

async function answer(
  { group }: AclCommandParts,
  client: Client,
  args: Args,
  change: Promise<AclOutcome>,
  succeed: (reply: ReplySink) => void,
): Promise<void> {
  const outcome = await change;
  const { reply } = client;
  if (outcome === null) succeed(reply);
  else reply.error(changeRefusal(outcome, seenBy(client, group), args));
}

/** The default number of entries, as in Redis. */
const shownEntries = 10;

function aclLog(parts: AclCommandParts, client: Client, args: Args, reply: ReplySink): void {
  const denied = parts.acl.log;
  if (args.count > 3) return reply.error(wrongSubcommand('acl', args));
  if (args.count === 3 && args.is(2, 'RESET')) {
    denied.clear();
    parts.securityLog.record('acl-log-reset', client);
    return reply.ok();
  }
  const count = args.count === 3 ? args.text(2) : String(shownEntries);
  if (!/^-?\d{1,15}$/.test(count)) {
    return reply.error('ERR value is not an integer or out of range');
  }
  const now = parts.clock.wallMs();
  const entries = denied.newest(Math.max(0, Number(count)));
  writeValue(
    reply,
    entries.map((entry) => fieldsOfDenied(entry, now)),
  );
}

function fieldsOfDenied(entry: AclLogEntry, nowMs: number): FieldValue {
  const { count, reason, context, object, userName: username } = entry;
  return fieldsOf({
    count,
    reason,
    context,
    object,
    username,
    'age-seconds': doubleOf(Math.max(0, nowMs - entry.updatedMs) / 1000),
    'client-info': entry.client,
    'entry-id': entry.id,
    'timestamp-created': entry.createdMs,
    'timestamp-last-updated': entry.updatedMs,
  });
}
