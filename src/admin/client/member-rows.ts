/** The members of a cluster, as `TGCACHE MEMBER LIST` returns them. */
import type { HostPort } from '../../net/host-port.js';
import { ask } from './ask.js';
import type { Login } from './login.js';

export interface MemberRow {
  readonly id: string;
  readonly role: string;
  /**
   * How a learner becomes a voter: `automatic` once it has caught up, `manual`, or `spare` when it
   * replaces a lost member.
   */
  readonly promotion: string | null;
  readonly peerAddress: string;
  readonly clientAddress: string | null;
  readonly connected: boolean;
  /**
   * The number of log entries that the member lacks, or null if the answering node doesn't know.
   */
  readonly lag: number | null;
  /** `ready`, `loading` or `behind`. Null if the answering node doesn't know. */
  readonly readiness: string | null;
}

/** Returns one node's view of the members, even if it isn't the leader. Null if it gives none. */
export async function memberRowsAt(
  address: HostPort,
  login: Login,
  timeoutMs: number,
): Promise<MemberRow[] | null> {
  const commands = [['READONLY'], ['TGCACHE', 'MEMBER', 'LIST']];
  const [, reply] = await ask({ ...login, address, commands, timeoutMs }).catch(() => []);
  return Array.isArray(reply) ? memberRows(reply) : null;
}

export function memberRows(reply: unknown): MemberRow[] {
  return (reply as string[][]).map((fields) => {
    const named = new Map<string, string>();
    for (let at = 0; at + 1 < fields.length; at += 2) named.set(fields[at]!, fields[at + 1]!);
    const text = (name: string) => named.get(name) || null;
    const lag = text('lag');
    return {
      id: text('id') ?? '',
      role: text('role') ?? '',
      promotion: text('promotion'),
      peerAddress: text('peer-address') ?? '',
      clientAddress: text('client-address'),
      connected: text('connected') === 'yes',
      lag: lag === null ? null : Number(lag),
      readiness: text('readiness'),
    };
  });
}
