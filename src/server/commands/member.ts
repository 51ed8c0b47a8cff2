/**
 * TGCACHE MEMBER and TGCACHE TRANSFER-LEADER, which manage the members of the cluster and its
 * leader.
 */

import type { Group, Refusal } from '../../group/group.js';
import type {
  MemberOutcome,
  MemberRow,
  Membership,
  NewMemberKind,
} from '../../group/membership.js';
import { refusalText } from '../../group/refusals.js';
import type { Args } from '../../resp/args.js';
import { type FieldValue, fieldsOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { SecurityLog } from '../acl/security-log.js';
import type { Client } from '../clients/client.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';

export interface MemberCommandParts {
  readonly group: Group;
  readonly membership: Membership;
  readonly securityLog: SecurityLog;
}

const admin = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi'],
  since: '7.2.4',
} as const;
/** Tells refusalText() that these commands have no key from which to compute the slot for MOVED. */
const keyless = { keys: { first: 0, last: 0, step: 0 } };
const syntax = '<LIST | ADD node-id address [LEARNER | SPARE] | PROMOTE node-id | REMOVE node-id>';

export function memberCommands(parts: MemberCommandParts): LocalSpec[] {
  return [
    local(
      'member',
      -3,
      { ...admin, summary: 'Lists or changes the members of the cluster.', syntax },
      (client, args, reply) => member(parts, client, args, reply),
    ),
    local(
      'transfer-leader',
      -2,
      { ...admin, summary: 'Transfers leadership to another node.', syntax: '[node-id]' },
      (client, args, reply) => transfer(parts, client, args, reply),
    ),
  ];
}

function member(parts: MemberCommandParts, client: Client, args: Args, reply: ReplySink): Outcome {
  const { membership } = parts;
  const what = args.text(2).toLowerCase();
  const id = word(args, 3);
  const address = word(args, 4);
  if (what === 'list' && args.count === 3) return list(parts, client, args, reply);
  const change = async (outcome: Promise<MemberOutcome>) => {
    const result = await outcome;
    if (result.kind === 'done') {
      const details = { change: what, member: id, ...(address !== '' && { address }) };
      parts.securityLog.record('members-changed', client, details);
    }
    return result;
  };
  const kind = args.count === 5 ? 'voter' : args.count === 6 ? kindNamed(args) : null;
  if (what === 'add' && kind !== null) {
    return answer(parts, client, args, change(membership.add(id, address, kind)));
  }
  if (what === 'promote' && args.count === 4) {
    return answer(parts, client, args, change(membership.promote(id)));
  }
  if (what === 'remove' && args.count === 4) {
    return answer(parts, client, args, change(membership.remove(id)));
  }
  return reply.error('ERR syntax error. Try TGCACHE HELP.');
}

function kindNamed(args: Args): NewMemberKind | null {
  return args.is(5, 'LEARNER') ? 'learner' : args.is(5, 'SPARE') ? 'spare' : null;
}

function word(args: Args, index: number): string {
  return index < args.count ? args.text(index) : '';
}

function transfer(
  parts: MemberCommandParts,
  client: Client,
  args: Args,
  reply: ReplySink,
): Outcome {
  if (args.count > 3) return reply.error('ERR syntax error. Try TGCACHE HELP.');
  const to = args.count === 3 ? args.text(2) : null;
  return answer(parts, client, args, parts.membership.transferLeadership(to));
}

/** Lists the members. After READONLY, nodes that are not the leader answer too. */
function list(parts: MemberCommandParts, client: Client, args: Args, reply: ReplySink): void {
  const rows = parts.membership.list(client.session.readOnly);
  if (typeof rows === 'string') return refuse(parts, rows, args, reply);
  writeValue(reply, rows.map(fieldsOfRow));
}

/** Returns how a learner becomes a voter. A spare only does so to replace a lost member. */
function promotionOf({ role, staysLearner, isSpare }: MemberRow): string {
  if (role !== 'learner') return '';
  if (isSpare) return 'spare';
  return staysLearner ? 'manual' : 'automatic';
}

function fieldsOfRow(row: MemberRow): FieldValue {
  return fieldsOf({
    id: row.id,
    role: row.role,
    promotion: promotionOf(row),
    'peer-address': row.peerAddress,
    'client-address': row.clientAddress ?? '',
    connected: row.connected ? 'yes' : 'no',
    lag: row.lag === null ? '' : String(row.lag),
    readiness: row.readiness ?? '',
  });
}

async function answer(
  parts: MemberCommandParts,
  client: Client,
  args: Args,
  outcome: Promise<MemberOutcome>,
): Promise<void> {
  const result = await outcome;
  const { reply } = client;
  if (result.kind === 'error') reply.error(result.text);
  else if (result.kind === 'refused') refuse(parts, result.refusal, args, reply);
  // The note may quote the command's arguments, and a line break in it would end the reply.
  else reply.simple(`OK ${result.note}`.trimEnd().replace(/[\r\n]/g, ' '));
}

function refuse(parts: MemberCommandParts, refusal: Refusal, args: Args, reply: ReplySink): void {
  reply.error(refusalText(refusal, parts.group, keyless, args));
}
