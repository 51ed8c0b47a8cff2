/**
 * The part of `SHARD-CHECK` that finds users, indexes, links and settings that won't work with
 * shards.
 */
import type { User } from '../../../server/acl/user.js';
import type { Server } from '../../../server/server.js';
import { unsupportedSetting } from '../unsupported.js';
import type { Finding, FindingKind } from './findings.js';

/** A cluster client needs one of these commands to read the slot map. */
const mapCommands = ['cluster|slots', 'cluster|shards', 'cluster|nodes'];

function finding(kind: FindingKind, what: string, example = ''): Finding {
  return { kind, what, client: '', count: 1, example };
}

/** Returns the findings about replicated state, which are the same on every node. */
export function findingsOfCluster({
  acl,
  table,
  extensions,
  group,
}: Pick<Server, 'acl' | 'table' | 'extensions' | 'group'>): readonly Finding[] {
  const usesKeys = (user: User) =>
    user.enabled && user.selectors.some(({ keys }) => keys.describe() !== '');
  const readsMap = (user: User) => mapCommands.some((name) => user.mayRun(table.named(name)!));
  const users = acl.all.filter((user) => usesKeys(user) && !readsMap(user));
  const indexes = extensions.all.flatMap((extension) => extension.indexesAcrossSlots?.() ?? []);
  const { here, elsewhere } = group.state.homes;
  return [
    ...users.map(({ name }) => finding('user', name)),
    ...indexes.map((name) => finding('index', name)),
    ...[...here, ...elsewhere].map(({ prefix }) =>
      finding('link', `${Buffer.from(prefix).toString('latin1')}*`),
    ),
  ];
}

export function findingsOfNode({ live, nodeId }: Pick<Server, 'live' | 'nodeId'>): Finding[] {
  const error = unsupportedSetting(live);
  return error === null ? [] : [finding('setting', nodeId, error.replace(/^ERR /, ''))];
}
