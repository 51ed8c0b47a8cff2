/**
 * Detects members that come back with their data directory at a new address, as Kubernetes pods do.
 * The configuration still has the old address, so once enough members have moved, a node that
 * starts can't reach any of them. The leader therefore probes both addresses, and accepts the new
 * one if the member answers there and no longer at the old one. It never accepts an address that
 * only the member itself can use, such as a wildcard.
 *
 * A brief outage of the old address isn't a move. A member behind a proxy always advertises a
 * different address than the configured one, and an operator chooses a host name to be permanent.
 * In those cases, the old address must stay silent for longer.
 */

import { isIP } from 'node:net';
import { isAnyHost, isLoopback, readHostPort } from '../../net/host-port.js';
import type { Clock } from '../../ports.js';
import type { Member, NodeId } from '../../raft/types.js';
import type { Introduce } from './callbacks.js';

export interface MovedMembersOptions {
  readonly introduce: Introduce;
  readonly clock: Clock;
}

/** How often both addresses are probed. */
const askAgainMs = 10_000;
/**
 * How long the old address must stay silent if it has worked since the member advertised the new
 * one, or if it is a host name and the new one isn't.
 */
const outageMsMax = 600_000;

/** One probe of a member's configured address (`before`) and its advertised address. */
interface Question {
  readonly before: string;
  readonly advertised: string;
  readonly askedAtMs: number;
  /** The old address is kept until this time, even if it is silent. */
  keptUntilMs: number;
  /** True if the probe found that the member has moved to its advertised address. */
  moved: boolean;
}

export class MovedMembers {
  private readonly questions = new Map<NodeId, Question>();

  constructor(private readonly options: MovedMembersOptions) {}

  /**
   * Returns true once the member is known to be at the address that it reports. Call it regularly.
   */
  hasMoved(member: Member, advertised: string): boolean {
    const { id, peerAddress: before } = member;
    const [old, other] = [hostOf(before), hostOf(advertised)];
    if (advertised === before || isAnyHost(other)) return false;
    if (isLoopback(other) && !isLoopback(old)) return false;
    const now = this.options.clock.monotonicMs();
    const asked = this.questions.get(id);
    const same = asked !== undefined && asked.before === before && asked.advertised === advertised;
    if (same && now - asked.askedAtMs < askAgainMs) return asked.moved;
    // Other machines can't use a loopback address, even if the member still answers there.
    const isUseless = isLoopback(old) && !isLoopback(other);
    const replacesHostName = isIP(old) === 0 && !isLoopback(old) && isIP(other) !== 0;
    const keptUntilMs = same ? asked.keptUntilMs : now + (replacesHostName ? outageMsMax : 0);
    const question: Question = { before, advertised, askedAtMs: now, keptUntilMs, moved: false };
    this.questions.set(id, question);
    void Promise.all([this.answers(member, before), this.answers(member, advertised)]).then(
      ([there, here]) => {
        if (there && !isUseless) question.keptUntilMs = now + outageMsMax;
        question.moved = here && now >= question.keptUntilMs;
      },
    );
    return false;
  }

  /** Returns whether this member, with the same data directory, responds at the address. */
  private async answers({ id, incarnation }: Member, address: string): Promise<boolean> {
    try {
      const hello = await this.options.introduce(address);
      return hello.nodeId === id && hello.incarnation === incarnation;
    } catch {
      return false;
    }
  }
}

/** Returns the host of an address, or a wildcard if the text is not an address. */
function hostOf(address: string): string {
  return readHostPort(address)?.host ?? '::';
}
