/** All commands that a node answers itself. */
import type { SessionReadSpec } from '../../group/group.js';
import type { LocalSpec } from '../local-spec.js';
import type { StoredWritesParts } from '../stored-writes.js';
import { type AclCommandParts, aclCommands } from './acl.js';
import { type ClientCommandParts, clientCommands } from './client.js';
import { type ClusterCommandParts, clusterCommands } from './cluster.js';
import { type CommandCommandParts, commandCommands } from './command.js';
import { type ConfigCommandParts, configCommands } from './config.js';
import { type ConnectionCommandParts, connectionCommands } from './connection.js';
import { type DebugCommandParts, debugCommands } from './debug.js';
import { hashImportCommand } from './hash-import.js';
import { type InfoCommandParts, infoCommands } from './info.js';
import { type LatencyCommandParts, latencyCommands } from './latency.js';
import { type MemoryCommandParts, memoryCommands } from './memory.js';
import { type MonitorCommandParts, monitorCommands } from './monitor.js';
import { objectCommands } from './object.js';
import { type PersistenceCommandParts, persistenceCommands } from './persistence.js';
import { type PubSubCommandParts, pubsubCommands } from './pubsub.js';
import { scriptingCommands } from './scripting.js';
import { type SentinelCommandParts, sentinelCommands } from './sentinel.js';
import { type ServerCommandParts, serverCommands } from './server.js';
import { type SlowLogCommandParts, slowLogCommands } from './slowlog.js';
import { streamCommands } from './streams.js';
import { type TransactionCommandParts, transactionCommands } from './transactions.js';
import { waitCommands } from './wait.js';

/** Each family names the parts of the server that it uses; together they use these. */
type LocalCommandParts = AclCommandParts &
  ClientCommandParts &
  ClusterCommandParts &
  CommandCommandParts &
  ConfigCommandParts &
  ConnectionCommandParts &
  DebugCommandParts &
  InfoCommandParts &
  LatencyCommandParts &
  MemoryCommandParts &
  MonitorCommandParts &
  PersistenceCommandParts &
  PubSubCommandParts &
  SentinelCommandParts &
  ServerCommandParts &
  SlowLogCommandParts &
  TransactionCommandParts &
  StoredWritesParts;

export function localCommands(parts: LocalCommandParts): (LocalSpec | SessionReadSpec)[] {
  return [
    ...aclCommands(parts),
    ...connectionCommands(parts),
    ...clientCommands(parts),
    ...commandCommands(parts),
    ...configCommands(parts),
    ...infoCommands(parts),
    ...persistenceCommands(parts),
    ...serverCommands(parts),
    ...debugCommands(parts),
    ...waitCommands(parts),
    ...slowLogCommands(parts),
    ...latencyCommands(parts),
    ...monitorCommands(parts),
    ...memoryCommands(parts),
    ...objectCommands(),
    ...scriptingCommands,
    ...clusterCommands(parts),
    ...pubsubCommands(parts),
    ...sentinelCommands(parts),
    ...streamCommands,
    hashImportCommand,
    ...transactionCommands(parts),
  ];
}
