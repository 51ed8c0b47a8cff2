/** Talks to "outsiders": clusters that aren't shards yet, and so still have their own users. */
import { urlsIn } from '../client/login.js';
import type { NodeFinder } from '../client/nodes.js';
import { isUserRefused } from '../client/refusals.js';
import { CommandError } from '../command-error.js';
import { shardOrder } from './shards.js';

export const isShardAlready = ({ message }: Error) => message === 'this cluster is a shard already';

export const isLoginRefused = ({ cause }: Error) => cause instanceof Error && isUserRefused(cause);

/**
 * Sends a TGCACHE SHARD command to an outsider. `nodes` has the outsider's addresses, together with
 * the shards' login. We first try the login in `servers`, which has the format of --connect, then
 * the shards' login, and finally no password.
 */
export async function outsiderOrder(
  nodes: NodeFinder,
  servers: string,
  ...words: readonly string[]
): Promise<string> {
  const { addresses, tls = null } = nodes.find();
  const [url] = urlsIn(servers);
  const urlLogins = url?.password ? [{ user: url.user || undefined, password: url.password }] : [];
  for (const login of [...urlLogins, nodes.find(), { password: '' }]) {
    try {
      return await shardOrder(
        { isGuess: false, find: () => ({ ...login, addresses, tls }) },
        ...words,
      );
    } catch (error) {
      if (!isLoginRefused(error as Error)) throw error;
    }
  }
  throw new CommandError(
    'the new cluster refuses the login: start it with the same requirepass as the shards. ' +
      'If you use --user, specify the new cluster as redis://:PASSWORD@HOST:PORT',
  );
}

/** The reply to TGCACHE SHARD NAME. */
export interface NameReport {
  /** The setting `shard-name` of the node, which may be empty. */
  readonly name: string;
  /** The `shard-name` that each running node was started with. */
  readonly startupNames: Readonly<Record<string, string>>;
  /** True if the cluster has a `shard-name` but isn't a shard yet, so it can replace that shard. */
  readonly isUnassigned: boolean;
  readonly keys: number;
}

/** Parses the reply to TGCACHE SHARD NAME. */
export function nameIn(reply: Promise<string>): Promise<NameReport> {
  return reply.then(JSON.parse);
}
