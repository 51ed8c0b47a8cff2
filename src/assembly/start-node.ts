/** Starts a node with the real clock, disk and network. */
import { libraryError } from '../codec/checksums.js';
import { NodeHost } from '../node/node-host.js';
import type { NodeHooks } from '../node/node-ports.js';
import { wantedLayout } from '../node/wanted-layout.js';
import type { NodeConfig } from '../settings/node-config.js';
import { DataDirectory } from '../storage/data-directory.js';
import { exists } from '../storage/files.js';
import { foundingBackupFile } from '../storage/founding-files.js';
import type { AssembledServer } from './client-server.js';
import { realAdapters } from './node-adapters.js';
import { checkStack } from './stack.js';

export type AssembledNode = NodeHost<AssembledServer>;

export async function startNode(config: NodeConfig, hooks: NodeHooks): Promise<AssembledNode> {
  checkStack();
  const { id, dataDir, settings } = config;
  const durability = settings.get('durability') === 'os' ? 'os' : 'fsync';
  const layout = wantedLayout(settings);
  const directory = await DataDirectory.identify(dataDir, { nodeId: id, durability, layout });
  settings.adopt('storage', directory.layout);
  const backup = foundingBackupFile(dataDir);
  if (directory.identity.clusterId === null && (await exists(backup))) {
    settings.adopt('restore-from', backup);
  }
  if (!directory.isPrivate) {
    const text =
      'other users on this machine can read the data directory: change its owner to the ' +
      'user that runs the node, and its mode to 700';
    hooks.logger.warn({ dataDir }, text);
  }
  if (libraryError !== null) {
    const text =
      'failed to load @node-rs/crc32, so checksums will be slower: install tgcache on this ' +
      'machine, including its optional dependencies';
    hooks.logger.warn({ error: String(libraryError) }, text);
  }
  let host: AssembledNode | null = null;
  try {
    host = new NodeHost(config, hooks, await realAdapters(config, hooks, directory));
    await host.start();
  } catch (error) {
    await (host === null ? directory.close() : host.stop());
    throw error;
  }
  for (const database of directory.tornDatabases) {
    const text =
      "ignored an incomplete record at the end of LevelDB's MANIFEST file, which a power failure " +
      'can leave behind: no action is needed';
    hooks.logger.warn({ database }, text);
  }
  return host;
}
