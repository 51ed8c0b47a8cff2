/**
 * Assembles what a node offers to its clients: the server, its listeners, links and backups. Real
 * and simulated nodes differ only in the environment that they pass.
 */

import { BackupSchedule } from '../features/backups/backup-schedule.js';
import type { HttpListener } from '../features/http/http-listener.js';
import { RunningLinks, type RunningLinksParts } from '../features/links/link-clients.js';
import type { Logger } from '../log.js';
import { formatHostPort } from '../net/host-port.js';
import type { IoProcesses } from '../net/io/io-processes.js';
import type { Network } from '../net/sockets.js';
import { RefusalLog } from '../net/tls/refusal-log.js';
import type { ClientServer, NodeHooks, NodeServices } from '../node/node-ports.js';
import type { Chance, ChangeFiles, Clock } from '../ports.js';
import type { ClientListener } from '../server/clients/connections.js';
import { faultLogText } from '../server/faults.js';
import { answerOf } from '../server/other-nodes.js';
import { RespListener } from '../server/resp/resp-listener.js';
import { createServer, type Server, type ServerOptions } from '../server/server.js';
import type { NodeConfig } from '../settings/node-config.js';
import { RedisSettings } from '../settings/redis-settings.js';
import type { Settings } from '../settings/settings.js';
import { rewriteConfigFile } from '../settings/settings-file.js';
import type { TlsPorts } from './tls-ports.js';

/** The server for clients, with the parts that tests inspect. */
export interface AssembledServer extends ClientServer {
  readonly parts: Server;
}

/** What the server for clients uses of the machine. */
export interface ServerEnvironment {
  readonly clock: Clock;
  readonly chance: Chance;
  readonly network: Network;
  readonly changeFiles: ChangeFiles;
  readonly readDisk: ServerOptions['readDisk'];
  /** Null if the node does not serve HTTP. */
  readonly Http: typeof HttpListener | null;
  /** Returns null while neither a port nor a link uses TLS. */
  readonly tls: () => TlsPorts | null;
  readonly loadCredentials: RunningLinksParts['loadCredentials'];
  /** Null if the node itself serves the connections of its clients. */
  readonly ioProcesses: IoProcesses | null;
}

/** Levels of redis.log(), from LOG_DEBUG to LOG_WARNING. */
const scriptLogLevels = ['trace', 'debug', 'info', 'warn'] as const;

export function createClientServer(
  config: NodeConfig,
  hooks: NodeHooks,
  services: NodeServices,
  environment: ServerEnvironment,
): AssembledServer {
  const { group, sharedSettings, report, broadcast, questions, membership } = services;
  const { clock, chance, network, changeFiles, readDisk, tls, loadCredentials } = environment;
  const { id: nodeId, settings, dataDir } = config;
  const { logger } = hooks;
  const { connect } = network;
  const links = new RunningLinks({ ...services, clock, logger, loadCredentials, connect });
  const backups = new BackupSchedule({ ...services, nodeId, dataDir, settings, clock, logger });
  const served = createServer({
    ...{ nodeId, group, sharedSettings, report, membership },
    ...{ clock, chance, readDisk, changeFiles },
    settings: new RedisSettings(settings),
    onShutdown: () => hooks.onShutdownCommand(),
    configFile: hooks.configFile,
    rewriteConfig: () => rewriteConfig(hooks.configFile, settings),
    broadcast: broadcast.publish,
    clusterListeners: broadcast.exchange.listeners,
    others: questions,
    certificates: () => tls()?.credentials.facts(clock.wallMs()) ?? [],
    linkClients: links,
    ownBackupAgeMs: () => backups.ageMs,
    onChangeFilesError: (error) =>
      logger.warn(
        { error: String(error) },
        'the changes for links are only kept in memory, as their files cannot be used',
      ),
    onJobsEvicted: (keys) =>
      logger.warn(
        { keys },
        'keys without a TTL were evicted while clients use queues, so jobs may be lost: set ' +
          'maxmemory-policy to volatile-tlru, without default-ttl and max-ttl',
      ),
    onFault: (what, error) =>
      logger.error(
        { what, error: (error instanceof Error && error.stack) || String(error) },
        faultLogText,
      ),
    onScriptLog: (level, text) => logger[scriptLogLevels[level]!]({ by: 'script' }, text),
  });
  warnOfRequirepass(served, logger);
  const listeners = [
    ...respListeners(config, served, logger, environment),
    ...httpListeners(config, served, logger, environment),
  ];
  return {
    parts: served,
    start: async () => {
      await served.start(listeners);
      backups.start();
    },
    stop: async (drainMs) => {
      tls()?.stop();
      links.stop();
      await Promise.all([backups.stop(), served.stop(drainMs)]);
      environment.ioProcesses?.stop();
    },
    deliver: (message) => served.pubsub.deliver(message),
    answer: (about, details) =>
      answerOf(served, about, details).catch((error: unknown) => {
        served.faults.report(`the request '${about}' of another node`, error);
      }),
  };
}

/** Returns one listener for each client port: plain text, TLS or both. */
function respListeners(
  { clientListen, clientTlsListen }: NodeConfig,
  server: Server,
  logger: Logger,
  { network, ioProcesses, tls }: ServerEnvironment,
): ClientListener[] {
  const onError = (what: string, error: unknown) => logger.warn({ error: String(error) }, what);
  const common = { network, ioProcesses, onError };
  const refusals = new RefusalLog(logger, 'client port');
  const isTlsOnly = clientTlsListen?.port === clientListen.port;
  const open = { ...clientListen, ...common, refusals };
  const plain = isTlsOnly ? [] : [new RespListener(server, open)];
  const ports = tls();
  if (clientTlsListen === null || ports === null) return plain;
  const secure = { ...clientTlsListen, ...common, tls: ports.forClients(server) };
  return [...plain, new RespListener(server, secure)];
}

/** Returns one listener, or none if the node does not serve HTTP. */
function httpListeners(
  config: NodeConfig,
  server: Server,
  logger: Logger,
  { Http, network, tls }: ServerEnvironment,
): ClientListener[] {
  const { httpListen, httpIsAsked } = config;
  if (httpListen === null || Http === null) return [];
  const { httpAdvertise, clientAdvertise, clientTlsAdvertise, peerAdvertise } = config;
  const advertised = [
    ...[httpListen, httpAdvertise, clientAdvertise],
    ...[clientTlsAdvertise, peerAdvertise],
  ];
  const onTaken = () =>
    logger.warn(
      `${formatHostPort(httpListen)} is in use, so this node does not serve HTTP: choose another ` +
        'port with --http-listen, or turn it off with --http-listen off',
    );
  const listener = new Http(server, {
    ...httpListen,
    network,
    names: advertised.flatMap((address) => (address === null ? [] : [address.host.toLowerCase()])),
    ...(httpIsAsked ? {} : { onTaken }),
    tls: tls()?.forHttp(server) ?? null,
    refusals: new RefusalLog(logger, 'HTTP port'),
    onError: (what, error) => logger.warn({ error: String(error) }, what),
  });
  return [listener];
}

/** Warns once, because a configuration file may contain an old password forever. */
function warnOfRequirepass({ acl, sharedSettings }: Server, logger: NodeHooks['logger']): void {
  let hasWarned = false;
  sharedSettings.onSettings(() => {
    if (hasWarned || !acl.ignoresRequirepass) return;
    hasWarned = true;
    logger.warn(
      'requirepass of this node is ignored, because the password of the default user was set for ' +
        'all nodes with ACL SETUSER or CONFIG SET',
    );
  });
}

/**
 * CONFIG REWRITE: writes settings that were changed at runtime to the configuration file. Returns
 * an error text or null.
 */
function rewriteConfig(file: string | null, settings: Settings): string | null {
  if (file === null) return 'the node was started without a configuration file';
  try {
    rewriteConfigFile(file, settings.changes);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
