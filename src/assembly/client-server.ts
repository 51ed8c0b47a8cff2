/**
 * Assembles what a node offers to its clients: the server, its listeners and its features. Real
 * and simulated nodes differ only in the environment that they pass.
 */

import type { Feature, FeatureHost, Machine } from '../features/feature.js';
import * as listed from '../features/features.js';
import type { Logger } from '../log.js';
import type { IoProcesses } from '../net/io/io-processes.js';
import { respRefusal } from '../net/refuse.js';
import { checkPort } from '../net/sockets.js';
import { RefusalLog } from '../net/tls/refusal-log.js';
import type { ClientCertificates, TlsPort } from '../net/tls/server-tls.js';
import type { ClientServer, NodeHooks, NodeServices } from '../node/node-ports.js';
import type { Clock, Random } from '../ports.js';
import type { ClientListener } from '../server/clients/connections.js';
import { faultLogText } from '../server/faults.js';
import { RespListener } from '../server/resp/resp-listener.js';
import { createServer, type Server, type ServerOptions } from '../server/server.js';
import type { NodeConfig } from '../settings/node-config.js';
import { RedisSettings } from '../settings/redis-settings.js';
import { badConfig, type Settings } from '../settings/settings.js';
import { rewriteConfigFile } from '../settings/settings-file.js';
import { createFeatures } from './create-features.js';
import type { TlsPorts } from './tls-ports.js';

/** The server for clients, with the parts that tests inspect. */
export interface AssembledServer extends ClientServer {
  readonly parts: Server;
  /** Returns the objects that a feature has created on this node. */
  readonly use: FeatureHost['use'];
}

/** The machine's resources that the client server uses, which may be real or simulated. */
export interface ServerEnvironment extends Omit<Machine, 'tlsFor'> {
  readonly clock: Clock;
  readonly random: Random;
  readonly readDisk: ServerOptions['readDisk'];
  /** Returns null while neither a port nor a feature uses TLS. */
  readonly tls: () => TlsPorts | null;
  /** Null if the node itself serves the connections of its clients. */
  readonly ioProcesses: IoProcesses | null;
}

export const allFeatures: readonly Feature[] = Object.values(listed);

function clientPortOf(settings: NodeConfig['settings']): TlsPort {
  return {
    name: 'client port',
    clientCertificates: settings.watch('tls-auth-clients') as () => ClientCertificates,
    refusalText: respRefusal,
  };
}

/** Levels of redis.log(), from LOG_DEBUG to LOG_WARNING. */
const scriptLogLevels = ['trace', 'debug', 'info', 'warn'] as const;

export function createClientServer(
  config: NodeConfig,
  hooks: NodeHooks,
  services: NodeServices,
  environment: ServerEnvironment,
  features: readonly Feature[] = allFeatures,
): AssembledServer {
  const { group, sharedSettings, report, broadcast, peerRpc, membership } = services;
  const { clock, random, network, changeFiles, readDisk, tls, loadCredentials } = environment;
  const { id: nodeId, settings } = config;
  const { logger } = hooks;
  // This has its own level, so that CONFIG SET can't hide its own line, or the ones that follow.
  const securityLogger = logger.child({});
  securityLogger.level = logger.level === 'silent' ? 'silent' : 'info';
  const served = createServer({
    nodeId,
    group,
    sharedSettings,
    report,
    membership,
    isJustUpgraded: services.isJustUpgraded,
    clock,
    random,
    readDisk,
    settings: new RedisSettings(settings),
    onShutdown: () => hooks.onShutdownCommand(),
    configFile: hooks.configFile,
    rewriteConfig: () => rewriteConfig(hooks.configFile, settings),
    broadcast,
    clusterListeners: broadcast.exchange.listeners,
    peerRpc,
    certificates: () => tls()?.credentials.facts(clock.wallMs()) ?? [],
    ioCpuUsage: () => environment.ioProcesses?.cpuUsage ?? null,
    onFault: (what, error) =>
      logger.error(
        { what, error: (error instanceof Error && error.stack) || String(error) },
        faultLogText,
      ),
    onNotice: (fields, text) => logger.info(fields, text),
    onSecurityEvent: (fields, text) => securityLogger.info(fields, text),
    onWarning: (fields, text) => logger.warn(fields, text),
    onScriptLog: (level, text) => logger[scriptLogLevels[level]!]({ by: 'script' }, text),
  });
  const tlsFor = (port: TlsPort) => tls()?.forPort(served.connections, port) ?? null;
  const machine = { network, changeFiles, loadCredentials, tlsFor };
  const host = { server: served, config, logger, machine, features };
  const { extensions, use } = createFeatures(host);
  served.extend(extensions);
  const listeners = respListeners(config, served, logger, environment);
  return {
    parts: served,
    derivedBytes: () => served.extensions.usedBytes,
    use,
    start: (onFailed) =>
      served.start(listeners, ({ message }) => onFailed(badConfig('client-listen', message))),
    isPortClosed: () => served.deferredListeners.progress !== null,
    onPortOpened(run) {
      served.deferredListeners.onOpened = run;
    },
    checkPorts: () => checkDeferredPorts(config, environment),
    stop: async (drainMs) => {
      tls()?.stop();
      await served.stop(drainMs);
      environment.ioProcesses?.stop();
    },
    async openFiles() {
      for (const extension of served.extensions.all) await extension.openFiles?.();
    },
    deliver: (from, message) => served.peerMessages.receive(from, message),
    handleRpc: (method, params) =>
      served.clusterRpc.handle(method, params).catch((error: unknown) => {
        served.faults.report(`the '${method}' request from another node`, error);
      }),
  };
}

/** With `listen-when-ready`, the client ports open late, so this checks now that they are free. */
async function checkDeferredPorts(
  { settings, clientListen, clientTlsListen }: NodeConfig,
  { network }: ServerEnvironment,
): Promise<void> {
  if (settings.get('listen-when-ready') !== 'yes') return;
  for (const address of [clientListen, clientTlsListen]) {
    if (address === null) continue;
    await checkPort(address, network).catch((error: NodeJS.ErrnoException) => {
      // EADDRNOTAVAIL means that this machine doesn't have the IP address, which may only be
      // assigned later during a boot. It isn't reported as BAD_CONFIG, because our systemd unit
      // doesn't restart a node that exits with that error.
      throw error.code === 'EADDRNOTAVAIL' ? error : badConfig('client-listen', error.message);
    });
  }
}

/** Returns one listener for each client port: plain text, TLS or both. */
function respListeners(
  { clientListen, clientTlsListen, settings }: NodeConfig,
  server: Server,
  logger: Logger,
  { network, ioProcesses, tls }: ServerEnvironment,
): ClientListener[] {
  const onError = (what: string, error: unknown) => logger.warn({ error: String(error) }, what);
  const common = { network, ioProcesses, onError };
  const clientPort = clientPortOf(settings);
  const refusals = new RefusalLog(logger, clientPort.name);
  const isTlsOnly = clientTlsListen?.port === clientListen.port;
  const open = { ...clientListen, ...common, refusals };
  const plain = isTlsOnly ? [] : [new RespListener(server, open)];
  const ports = tls();
  if (clientTlsListen === null || ports === null) return plain;
  const secure = {
    ...clientTlsListen,
    ...common,
    tls: ports.forPort(server.connections, clientPort),
  };
  return [...plain, new RespListener(server, secure)];
}

function rewriteConfig(file: string | null, settings: Settings): string | null {
  if (file === null) return 'the node was started without a configuration file';
  try {
    rewriteConfigFile(file, settings.changes);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
