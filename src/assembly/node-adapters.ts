/**
 * The environment of a node: clock, randomness, disk, network and the server for clients. This file
 * has the real adapters. The simulator has its own, and both run the same NodeHost.
 */
import { randomBytes, randomInt } from 'node:crypto';
import type { HttpListener } from '../features/http/http-listener.js';
import { newestLevel } from '../levels.js';
import type { Logger } from '../log.js';
import type { HostPort } from '../net/host-port.js';
import type { IoProcesses } from '../net/io/io-processes.js';
import { systemNetwork } from '../net/sockets.js';
import type { NodeAdapters, NodeHooks, NodeServices } from '../node/node-ports.js';
import { SystemClock } from '../node/time/system-clock.js';
import type { Chance, Clock } from '../ports.js';
import type { NodeConfig } from '../settings/node-config.js';
import { usesTls } from '../settings/settings-table.js';
import { ChangeFolder } from '../storage/change-files.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { diskSpace } from '../storage/files.js';
import type { PeerTls } from '../transport/peer-tls.js';
import { TcpTransport, type TransportLogger } from '../transport/tcp-transport.js';
import { type AssembledServer, createClientServer } from './client-server.js';
import type { TlsPorts } from './tls-ports.js';

const silenceMsMin = 3000;

const chance: Chance = { below: (bound) => randomInt(bound), bytes: (count) => randomBytes(count) };

/**
 * Time without data after which a peer connection is closed. Long enough for a leader that is only
 * slow to keep its followers.
 */
function silenceMsOf({ settings }: NodeConfig): number {
  return Math.max(silenceMsMin, 3 * settings.number('election-timeout-ms'));
}

/** A node without HTTP starts faster, because it does not load these modules. */
async function loadHttpListener({ httpListen }: NodeConfig): Promise<typeof HttpListener | null> {
  return httpListen === null
    ? null
    : (await import('../features/http/http-listener.js')).HttpListener;
}

/** Null if no port uses TLS. */
export async function makeTlsPorts(
  config: NodeConfig,
  logger: Pick<Logger, 'info' | 'warn'>,
  clock: Clock,
): Promise<TlsPorts | null> {
  if (!usesTls((name) => config.settings.get(name))) return null;
  const { TlsPorts } = await import('./tls-ports.js');
  return new TlsPorts({ config, logger, clock });
}

/** Null if the node itself serves the connections of its clients. */
async function makeIoProcesses(
  { settings }: NodeConfig,
  logger: Logger,
): Promise<IoProcesses | null> {
  const count = settings.number('io-processes');
  if (count === 0) return null;
  const { IoProcesses } = await import('../net/io/io-processes.js');
  const ioProcesses = new IoProcesses({ count, logger });
  // The listeners wait for them. Meanwhile the node loads its data.
  void ioProcesses.start();
  return ioProcesses;
}

interface PeerTransportOptions {
  readonly listen: HostPort;
  /** Null if connections with peers are plain text. */
  readonly tls: PeerTls | null;
  readonly logger?: TransportLogger;
}

/** Returns a transport with the settings of this node for connections with peers. */
export function peerTransport(
  config: NodeConfig,
  clock: Clock,
  { listen, tls, logger }: PeerTransportOptions,
): TcpTransport {
  return new TcpTransport({
    nodeId: config.id,
    listenHost: listen.host,
    listenPort: listen.port,
    silenceMs: silenceMsOf(config),
    clock,
    secret: config.settings.get('cluster-secret'),
    tls,
    ...(logger === undefined ? {} : { logger }),
  });
}

export async function realAdapters(
  config: NodeConfig,
  hooks: NodeHooks,
  directory: DataDirectory,
): Promise<NodeAdapters<AssembledServer>> {
  const Http = await loadHttpListener(config);
  const clock = new SystemClock();
  const { logger } = hooks;
  const ioProcesses = await makeIoProcesses(config, logger);
  let tls = await makeTlsPorts(config, logger, clock);
  // Links may need certificates although no port does.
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
      ...{ clock, chance, network: systemNetwork, Http, ioProcesses, loadCredentials },
      tls: () => tls,
      changeFiles: new ChangeFolder(dataDir),
      readDisk: () => diskSpace(dataDir),
    });
  return { clock, chance, level: newestLevel(), directory, transport, server };
}
