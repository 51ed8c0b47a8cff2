/**
 * The environment of a node: clock, randomness, disk, network and the server for clients. This file
 * has the real adapters. The simulator has its own, and both run the same NodeHost.
 */

import { randomBytes, randomInt } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { newestLevel, oldestPeer } from '../levels.js';
import type { Logger } from '../log.js';
import type { IoProcesses } from '../net/io/io-processes.js';
import { systemNetwork } from '../net/sockets.js';
import type { NodeAdapters, NodeHooks, NodeServices } from '../node/node-ports.js';
import { SystemClock } from '../node/time/system-clock.js';
import type { Random } from '../ports.js';
import type { NodeConfig } from '../settings/node-config.js';
import { ChangeDirectory } from '../storage/change-files.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { diskSpace } from '../storage/files.js';
import { type AssembledServer, createClientServer } from './client-server.js';
import { detectMemory } from './detect-memory.js';
import { loopbackWarnings } from './loopback-names.js';
import { makeTlsPorts, peerTransport } from './peer-transport.js';

const random: Random = { below: (bound) => randomInt(bound), bytes: (count) => randomBytes(count) };

async function makeIoProcesses(
  { settings }: NodeConfig,
  logger: Logger,
): Promise<IoProcesses | null> {
  const count = settings.number('io-processes');
  if (count === 0) return null;
  const { IoProcesses } = await import('../net/io/io-processes.js');
  const ioProcesses = new IoProcesses({ count, logger });
  // Only the listeners wait for the processes to start, so the node can load its data meanwhile.
  void ioProcesses.start();
  return ioProcesses;
}

export async function realAdapters(
  config: NodeConfig,
  hooks: NodeHooks,
  directory: DataDirectory,
): Promise<NodeAdapters<AssembledServer>> {
  const clock = new SystemClock();
  const { logger } = hooks;
  const ioProcesses = await makeIoProcesses(config, logger);
  // The start doesn't wait for this, because looking up the peers' names can take long.
  void loopbackWarnings(config, lookup).then((texts) => {
    for (const text of texts) logger.warn(text);
  });
  let tls = await makeTlsPorts(config, logger, clock);
  // A link to another cluster may need TLS even if no port does, so this loads the certificates on
  // demand.
  const loadCredentials = async () => {
    const { TlsPorts } = await import('./tls-ports.js');
    tls ??= new TlsPorts({ config, logger, clock });
    return tls.credentials;
  };
  const transport = peerTransport(config, clock, {
    listen: config.peerListen,
    tls: tls?.forPeers() ?? null,
    logger,
  });
  const { dataDir } = config;
  const server = (services: NodeServices) =>
    createClientServer(config, hooks, services, {
      clock,
      random,
      network: systemNetwork,
      ioProcesses,
      loadCredentials,
      tls: () => tls,
      changeFiles: new ChangeDirectory(dataDir),
      readDisk: () => diskSpace(dataDir),
    });
  return {
    clock,
    random,
    level: newestLevel(),
    oldestPeer,
    directory,
    transport,
    server,
    loadBackup: async (onProgress) => {
      const { loadBackup } = await import('./restore-from.js');
      return loadBackup(config.settings, onProgress);
    },
    detectedMemory: detectMemory(),
  };
}
