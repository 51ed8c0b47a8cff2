/**
 * Lets callers on different machines see each other, through the names of their connections to the
 * voters. Unlike a key, a name needs no memory in the cache, and disappears if its caller crashes.
 */
import { randomUUID } from 'node:crypto';
import { readHostPort } from '../../net/host-port.js';
import { asTextReply } from '../../resp/reply.js';
import type { Login } from '../client/login.js';
import { RespSession } from '../client/resp-session.js';
import type { Member } from './survey.js';

/** Callers of different releases must agree on this, and on the format of the names. */
const libraryName = 'tgcache-restart';
const answerMs = 5000;
/**
 * A caller renews its claim continuously. One that has been silent for this long is gone, even if
 * its machine vanished without closing the connection.
 */
const idleSecondsMax = 60;

export interface Claim {
  /** A caller first `wants` the turn, and `has` it once it has seen no other claim. */
  readonly state: 'wants' | 'has';
  /** Among callers that want the turn, the one with the lowest rank goes first. */
  readonly rank: string;
  readonly node: string;
}

export interface Sighting {
  /** The voters that now show our claim. */
  readonly witnesses: readonly string[];
  /** The other callers' claims at those voters. */
  readonly rivals: readonly Claim[];
  /** Why the remaining voters aren't witnesses. */
  readonly errors: readonly Error[];
}

export class Claims {
  private readonly sessions = new Map<string, RespSession>();
  private readonly caller = randomUUID();

  constructor(
    private readonly node: string,
    private readonly login: Login,
  ) {}

  /** The leader goes last, so that leadership only has to move once. */
  rankOf({ isLeader }: Pick<Member, 'isLeader'>): string {
    return `${isLeader ? 1 : 0}-${this.caller}`;
  }

  /** Connects to those of the voters that we aren't connected to. */
  async connect(voters: readonly Member[]): Promise<void> {
    const missing = voters.filter(({ id }) => this.sessions.get(id)?.isClosed !== false);
    // A voter that can't be reached is simply no witness.
    await Promise.allSettled(
      missing.map(async ({ id, address }) => {
        const session = await RespSession.open(readHostPort(address)!, this.login, answerMs);
        this.sessions.get(id)?.close();
        this.sessions.set(id, session);
      }),
    );
  }

  /**
   * Shows a claim, or withdraws it if it is null, and then reads the other claims. Because of that
   * order, at least one of two callers with a common witness sees the other.
   */
  async show(claim: Omit<Claim, 'node'> | null): Promise<Sighting> {
    const name = claim === null ? '' : `${claim.state}/${claim.rank}/${this.node}`;
    const sessions = [...this.sessions];
    const results = await Promise.allSettled(
      sessions.map(async ([id, session]) => ({ id, names: await exchange(session, name) })),
    );
    const seen = results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    const names = new Set(seen.flatMap((each) => each.names));
    return {
      witnesses: seen.map(({ id }) => id),
      rivals: [...names].filter((each) => !each.includes(this.caller)).flatMap(parseClaim),
      errors: results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : [])),
    };
  }

  close(): void {
    for (const session of this.sessions.values()) session.close();
  }
}

/** Names the connection, and returns the names of all callers' live connections to that node. */
async function exchange(session: RespSession, name: string): Promise<string[]> {
  const [, , list] = await Promise.all([
    session.ask(['CLIENT', 'SETINFO', 'LIB-NAME', libraryName], answerMs),
    session.ask(['CLIENT', 'SETNAME', name], answerMs),
    session.ask(['CLIENT', 'LIST', 'LIB-NAME', libraryName], answerMs),
  ]);
  const clients = String(asTextReply(list)).matchAll(/ name=(\S+) .*?\bidle=(\d+)/g);
  return [...clients].filter(([, , idle]) => Number(idle) < idleSecondsMax).map((each) => each[1]!);
}

function parseClaim(name: string): Claim[] {
  const [, state, rank, node] = /^(wants|has)\/([^/]+)\/(.+)$/.exec(name) ?? [];
  return state === undefined ? [] : [{ state: state as Claim['state'], rank: rank!, node: node! }];
}
