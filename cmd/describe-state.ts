/** Describes the state in a backup or a data directory for operators. */
import { userNameOf, userPrefix } from '../src/server/acl/user-settings.js';
import { DATABASES_MAX } from '../src/statemachine/api/keys.js';
import type { StateMachine } from '../src/statemachine/state-machine.js';

/** Returns the rows of the description, each with a label and a value. */
export function describeState(machine: StateMachine): [name: string, value: string][] {
  const { keyspace } = machine;
  const time = new Date(keyspace.unixMs).toISOString();
  const databases = Array.from({ length: DATABASES_MAX }, (_, database) => database);
  const used = databases.filter((database) => keyspace.sizeOf(database) > 0);
  const keys = used.map((database) => `db${database}: ${keyspace.sizeOf(database)}`);
  const users = machine.clusterSettings(userPrefix).map(([name]) => userNameOf(name));
  const { state } = machine.shards;
  const own = state?.shards.filter(({ id }) => id === state.id) ?? [];
  return [
    ...own.map(({ name }): [string, string] => ['shard', `only ${name}`]),
    ['newest write', time],
    ['keys', keys.length === 0 ? 'none' : keys.join(', ')],
    ['keys with TTL', String(keyspace.stats.keysWithTtl)],
    ['users', users.length === 0 ? 'only the default user' : users.sort().join(', ')],
    ['level', String(machine.level)],
  ];
}
