/** A near cache in front of the accounts of pgbench. */

import { connect, nearCache, postgres } from '../../../src/client/index.js';
import { poolAt } from '../../../test/harness/processes/shared/postgres.js';

export const table = 'pgbench_accounts';
export const watched = { prefix: 'account:', keys: ['{aid}'] };

/** The monotonic time of the machine, which all its processes share. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

export const firstKeys = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => String(at + 1));

export type Accounts = Awaited<ReturnType<typeof openAccounts>>;

export async function openAccounts(port: number, servers: string[]) {
  const pool = poolAt(port, { max: 2, idleTimeoutMillis: 500 });
  const [client, source] = [await connect({ servers }), postgres(pool)];
  const cache = nearCache<number>(client, { prefix: watched.prefix, ttl: '1h', source });
  cache.on('unproven', ({ message }) => console.warn(message));
  const load = async (keys: string[]) => {
    const text = `SELECT aid::text, abalance FROM ${table} WHERE aid = ANY ($1)`;
    const { rows } = await pool.query<[string, number]>({ text, values: [keys], rowMode: 'array' });
    return new Map(rows);
  };
  const read = async (keys: readonly string[], from = cache) => {
    for (let at = 0; at < keys.length; at += 200) {
      await from.getManyOrLoad(keys.slice(at, at + 200), load);
    }
  };
  const close = () => cache.close().then(() => Promise.all([client.close(), pool.end()]));
  return { pool, client, source, cache, load, read, close };
}
