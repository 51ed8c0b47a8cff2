/** Finds the node that is installed on this machine, for commands that weren't given another. */
import { accessSync, constants, existsSync } from 'node:fs';
import { TgError } from '../../errors.js';
import { formatHostPort, type HostPort, isAnyHost } from '../../net/host-port.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { type LoginOptions, loginOf } from '../client/login.js';
import type { InstalledNode } from '../client/nodes.js';
import type { TlsOptions } from '../client/tls-options.js';
import type { MachinePaths } from './machine-paths.js';
import { clientAddress, readNodeConfig, readSecretsFile } from './node-files.js';

type Say = (line: string) => void;

function canRead(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns null if this user can't read the node's settings, or if they are invalid. */
export function readInstalledConfig(paths: MachinePaths, say: Say): NodeConfig | null {
  if (!canRead(paths.config)) return null;
  try {
    return readNodeConfig(paths, canRead(paths.secrets) ? readSecretsFile(paths.secrets) : []);
  } catch (error) {
    if (!(error instanceof TgError)) throw error;
    say(`Ignoring the node in ${paths.configDir}: ${error.message}`);
    return null;
  }
}

function wantsTls({ tls, cacert, cert, key, sni }: TlsOptions): boolean {
  return [tls, cacert, cert, key, sni].some((option) => option !== undefined);
}

/** The operator's own credentials and TLS options take precedence over the node's. */
export function installedNode(
  config: NodeConfig,
  options: LoginOptions,
  paths: MachinePaths,
  say: Say,
): InstalledNode {
  const { clientListen, clientAdvertise, clientTlsListen, clientTlsAdvertise, settings } = config;
  const isTlsOnly = clientTlsListen?.port === clientListen.port;
  const login = loginOf(
    isTlsOnly && !wantsTls(options) ? { ...options, ...ownTls(config) } : options,
  );
  const plain = isAnyHost(clientListen.host) ? clientAdvertise : clientListen;
  // A certificate is only sure to cover the advertised address.
  const addresses = [login.tls ? (clientTlsAdvertise ?? plain) : plain];
  const hasLogin = (options.user ?? options.password) !== undefined || login.password !== '';
  // The node's password would turn a certificate's user into the default user.
  const hasCertificateUser =
    options.cert !== undefined && settings.get('tls-auth-clients-user') !== 'off';
  if (hasLogin || hasCertificateUser) {
    return { nodes: { addresses, ...login }, hasOwnPassword: false };
  }
  if (existsSync(paths.secrets) && !canRead(paths.secrets)) {
    say(`Can't read the password in ${paths.secrets}: use sudo, or set TGCACHE_REQUIREPASS.`);
  }
  const password = settings.get('requirepass');
  return { nodes: { addresses, ...login, password }, hasOwnPassword: password !== '' };
}

/** Returns the certificates with which the node itself connects to others. */
function ownTls({ settings }: NodeConfig): TlsOptions {
  const prefix = settings.get('tls-client-cert-file') === '' ? 'tls' : 'tls-client';
  const cacert = settings.get('tls-ca-cert-file');
  const pair = {
    cert: settings.get(`${prefix}-cert-file`),
    key: settings.get(`${prefix}-key-file`),
    keyPass: settings.get(`${prefix}-key-file-pass`),
  };
  return {
    tls: true,
    ...(cacert === '' ? {} : { cacert }),
    ...(settings.get('tls-auth-clients') === 'yes' ? pair : {}),
  };
}

/**
 * Commands default to 127.0.0.1:7001. If a development cluster or a tunnel listens there, a command
 * that is meant for it must neither go to the installed node nor carry that node's password.
 */
export async function keepsDefaultAddress(
  { clientListen, clientAdvertise, clientTlsListen, settings }: NodeConfig,
  isPortOpen: (address: HostPort) => Promise<boolean>,
  say: Say,
): Promise<boolean> {
  const usual = clientAddress('127.0.0.1');
  if (!(await isPortOpen(usual))) return false;
  const hasUsualPort = clientListen.port === usual.port;
  // While a node listens on all interfaces, nothing else can have its port.
  if (hasUsualPort && isAnyHost(clientListen.host) && (await isPortOpen(clientAdvertise))) {
    // Without a password or a certificate, protected mode only lets a command in through loopback.
    return settings.get('requirepass') === '' && clientTlsListen?.port !== usual.port;
  }
  const [own, other] = [clientAdvertise, usual].map(formatHostPort);
  if (own !== other) say(`Using ${other}. For this machine's own node, add --connect ${own}.`);
  return true;
}
