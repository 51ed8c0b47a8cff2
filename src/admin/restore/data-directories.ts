/** Opens data directories on disk, for the commands that run while the node is stopped. */

import { TgError } from '../../errors.js';
import { formatHostPort } from '../../net/host-port.js';
import { wantedLayout } from '../../node/wanted-layout.js';
import type { OnShorterLog } from '../../ports.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { ScriptHost } from '../../statemachine/api/scripts.js';
import { DataDirectory } from '../../storage/data-directory.js';
import { readIdentity, readLayout } from '../../storage/identity-file.js';
import {
  beginRebuild,
  deleteContents,
  endRebuild,
  giveToOwner,
  type Owner,
  ownContents,
  ownerOf,
  type Rebuild,
  refuseRunning,
  refuseUnfinished,
  unfinishedRebuild,
} from '../../storage/rebuild.js';
import { withShadow } from '../../storage/shadow-directory.js';
import type { History } from './history.js';
import { type LoneTransport, livingMembers } from './living-members.js';
import { outWarning } from './out-warning.js';
import { groupId, type RestoredDirectory } from './restore.js';
import { readSurvivor, recoverIn, type Survivor } from './survivor.js';

/** Returns the id of the node in this directory, or null if there is none or it cannot be read. */
export async function nodeIn(dir: string): Promise<string | null> {
  const identity = await readIdentity(dir).catch(() => null);
  return identity?.nodeId ?? null;
}

/**
 * Returns true if a restore would delete a node's data. Leftovers from an interrupted restore don't
 * count. @throws TgError DIRECTORY_LOCKED if a node is using the directory.
 */
export async function hasDataToLose(dir: string): Promise<boolean> {
  if ((await ownContents(dir)).length === 0) return false;
  await refuseRunning(dir);
  return (await unfinishedRebuild(dir))?.by !== 'restore';
}

/** Returns the steps of a restore on disk. */
export function directoryToRestore(
  config: Pick<NodeConfig, 'id' | 'dataDir' | 'settings'>,
): RestoredDirectory {
  const { id: nodeId, dataDir } = config;
  let owner: Owner | undefined;
  let layout = wantedLayout(config.settings);
  return {
    begin: async (rebuild, stateBytes) => {
      // Check first, so that we don't touch the marker of another restore that is still running.
      await refuseRunning(dataDir);
      const isRepeated = (await unfinishedRebuild(dataDir)) !== null;
      await beginRebuild(dataDir, rebuild, stateBytes);
      // A node may have started since the first check. The marker now prevents any more starts.
      await refuseRunning(dataDir).catch(async (error: unknown) => {
        if (!isRepeated) await endRebuild(dataDir);
        throw error;
      });
    },
    deleteContents: async () => {
      // If the identity file is damaged, treat the directory as new.
      layout ??= (await readLayout(dataDir).catch(() => null)) ?? undefined;
      // Remember which system user owns the files, so that a restore as root can give them back.
      owner = await ownerOf(dataDir);
      await deleteContents(dataDir);
    },
    open: () =>
      DataDirectory.open(dataDir, { nodeId, durability: 'fsync', layout, rebuilds: true }),
    end: async () => {
      await giveToOwner(dataDir, owner);
      await endRebuild(dataDir);
    },
  };
}

/** The directory of a node whose cluster is lost. It stays locked until close(). */
export interface OpenSurvivor extends Survivor {
  /** The result of outWarning() for this node's data. */
  readonly warning: string | null;
  /** Runs livingMembers() on behalf of this node. */
  living(transport: LoneTransport): Promise<string[]>;
  /** Makes this node the only member of a new cluster. */
  recover(): Promise<void>;
  close(): Promise<void>;
}

/** @throws TgError BAD_CONFIG if the node never belonged to a cluster. */
export async function openSurvivor(
  config: NodeConfig,
  makeHost: (directory: DataDirectory) => Promise<ScriptHost>,
  onShorterLog?: OnShorterLog,
): Promise<OpenSurvivor> {
  const { id: nodeId, dataDir } = config;
  const unfinished = await unfinishedRebuild(dataDir);
  if (unfinished?.by === 'restore') await refuseUnfinished(dataDir);
  const options = { nodeId, durability: 'fsync', rebuilds: true } as const;
  const directory = await DataDirectory.open(dataDir, options);
  const close = async () => {
    await directory.close();
    await giveToOwner(dataDir);
  };
  const marks = {
    begin: async (rebuild: Rebuild, stateBytes: number) => {
      await directory.refuseChanged();
      await beginRebuild(dataDir, rebuild, stateBytes);
    },
    end: () => endRebuild(dataDir),
  };
  try {
    const log = directory.logStore(groupId, onShorterLog);
    const snapshots = await directory.snapshotStore(groupId);
    const found = await readSurvivor(log, snapshots, await makeHost(directory));
    // An interrupted recovery may have replaced the members in the log.
    const survivor = { ...found, members: unfinished?.members ?? found.members };
    if (survivor.members.length === 0) throw noData(dataDir);
    const peerAddress = formatHostPort(config.peerAdvertise);
    const trust = await directory.readTrust();
    return {
      ...survivor,
      warning: outWarning(survivor.machine, { ...directory.identity, trust }),
      living: (transport) => livingMembers(survivor.members, config, directory.identity, transport),
      recover: () => recoverIn(marks, { directory, log, snapshots }, survivor, peerAddress),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

function noData(dataDir: string): TgError {
  return new TgError(
    'BAD_CONFIG',
    `${dataDir} has no data, because it never belonged to a cluster`,
  );
}

/**
 * Calls `read` with a stopped node's history, without changing its directory. @throws TgError
 * DIRECTORY_LOCKED if the node is running.
 */
export function withHistory(
  { id: node, dataDir }: Pick<NodeConfig, 'id' | 'dataDir'>,
  read: (history: History, directory: DataDirectory) => Promise<void>,
  onShorterLog?: OnShorterLog,
): Promise<void> {
  return withShadow(dataDir, async (shadow) => {
    const directory = await DataDirectory.open(shadow, { nodeId: node, durability: 'fsync' });
    try {
      const { clusterId, incarnation } = directory.identity;
      if (clusterId === null) throw noData(dataDir);
      const log = directory.logStore(groupId, onShorterLog);
      const snapshots = await directory.snapshotStore(groupId);
      const trust = await directory.readTrust();
      const undo = directory.undoStore();
      await read({ node, clusterId, incarnation, trust, log, snapshots, undo }, directory);
    } finally {
      await directory.close();
    }
  });
}
