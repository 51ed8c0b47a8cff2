/**
 * Generates a node's unit, settings and secrets from the files in examples/systemd, and reads the
 * installed ones back.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { MiB } from '../../limits.js';
import { formatHostPort, type HostPort, readHostPort } from '../../net/host-port.js';
import { machineAddresses } from '../../settings/advertised-addresses.js';
import { refuseExampleSecrets } from '../../settings/example-secrets.js';
import { isSettingName } from '../../settings/known-names.js';
import {
  defaultClientPort,
  httpPortOffset,
  type NodeConfig,
  nodeConfig,
  peerPortOffset,
} from '../../settings/node-config.js';
import { type Given, Settings } from '../../settings/settings.js';
import { readConfigFile } from '../../settings/settings-file.js';
import { readEnvironment } from '../../settings/sources.js';
import { type Identity, memberId, spareId } from './identity.js';
import type { MachinePaths } from './machine-paths.js';
import type { MemoryChoice } from './sizes.js';
import type { Secrets, SettingValues } from './token.js';

export const clientAddress = (host: string): HostPort => ({ host, port: defaultClientPort });
export const peerAddress = (host: string): HostPort => ({
  host,
  port: defaultClientPort + peerPortOffset,
});

/** The number of daily backups that each node keeps. */
export const backupCount = 3;

function examplePath(name: string): string {
  const root = path.dirname(createRequire(import.meta.url).resolve('tgcache/package.json'));
  return path.join(root, 'examples/systemd', name);
}

const example = (name: string) => readFileSync(examplePath(name), 'utf8');

export function unitText(): string {
  return example('tgcache.service');
}

export const peerOf = (host: string) => formatHostPort(peerAddress(host));
const membersOf = (hosts: readonly string[]) =>
  hosts.map((host, at) => `${memberId(at)}=${peerOf(host)}`);

/** YAML would misread an IPv6 address in brackets, `page:` and `null`. */
function settingLine(name: string, value: string): string {
  const isPlain = /^[\w/][\w/.:=,-]*$/.test(value) && !/:$|^null$/i.test(value);
  return `${name}: ${isPlain ? value : JSON.stringify(value)}`;
}

/** Returns the settings that make every port require TLS, without client certificates. */
export function tlsSettings(paths: MachinePaths): SettingValues {
  return {
    'tls-port': String(defaultClientPort),
    'tls-replication': 'yes',
    'http-tls': 'yes',
    'tls-auth-clients': 'no',
    'tls-ca-cert-file': paths.caCertificate,
    'tls-cert-file': paths.certificate,
    'tls-key-file': paths.key,
  };
}

export interface NodePlan {
  readonly hosts: readonly string[];
  readonly identity: Identity;
  readonly memory: MemoryChoice;
  readonly usesTls: boolean;
  /** These override the example's. */
  readonly settings: SettingValues;
}

/** An initial member always gets `initial-cluster`, even if it replaces a lost machine. */
export function configText(plan: NodePlan, paths: MachinePaths): string {
  const { hosts, identity, memory } = plan;
  const { id, host, listenHost, isSpare } = identity;
  const { limitBytes, hasSmallReserve } = memory;
  const listen = (offset: number) =>
    formatHostPort({ host: listenHost, port: defaultClientPort + offset });
  const values: Record<string, string> = {
    id,
    'client-listen': listen(0),
    'peer-listen': listen(peerPortOffset),
    'http-listen': listen(httpPortOffset),
    'data-dir': paths.data,
    'memory-limit': `${Math.floor(limitBytes / MiB)}mb`,
    'memory-reserve': hasSmallReserve ? 'small' : 'normal',
    'backup-dir': paths.backups,
    'backup-keep': String(backupCount),
    ...(plan.usesTls ? tlsSettings(paths) : {}),
    ...plan.settings,
  };
  const membership = [
    ...(listenHost === host ? [] : [settingLine('peer-advertise', peerOf(host))]),
    ...(isSpare
      ? [settingLine('join', hosts.map(peerOf).join()), 'spare: yes']
      : [settingLine('initial-cluster', membersOf(hosts).join())]),
    'from-setup: yes',
  ];
  const text = example('node.yaml').replace(/^([\w-]+): .*/gm, (line, name: string) => {
    if (name === 'initial-cluster') return membership.join('\n');
    return values[name] === undefined ? line : settingLine(name, values[name]);
  });
  const others = Object.entries(values).filter(([name]) => !text.includes(`\n${name}: `));
  const lines = others.map(([name, value]) => `${settingLine(name, value)}\n`);
  return lines.length === 0 ? text : `${text}\n${lines.join('')}`;
}

/** Returns the settings that every node from `setup` starts out with. */
export function exampleSettings(): Given[] {
  const isSetting = ({ name }: Given) => isSettingName(name);
  return readConfigFile(examplePath('node.yaml')).filter(isSetting);
}

/**
 * Returns the hosts that `configText` was given, or null if the members are named differently. A
 * token would then give a machine the wrong ID.
 */
export function hostsIn({ id, initialCluster, join, peerAdvertise }: NodeConfig): string[] | null {
  const hostOf = (address: string) => readHostPort(address)!.host;
  if (join.length > 0) return id === spareId(peerAdvertise.host) ? join.map(hostOf) : null;
  const hosts = initialCluster.map((member) => hostOf(member.peerAddress));
  const members = initialCluster.map((member) => `${member.id}=${member.peerAddress}`);
  return hosts.length > 0 && members.join() === membersOf(hosts).join() ? hosts : null;
}

/** Keeps any other lines of `before`, which is the file's present text. */
export function secretsText({ password, clusterSecret }: Secrets, before = ''): string {
  const others = before.replace(/^[ \t]*TGCACHE_(REQUIREPASS|CLUSTER_SECRET)[ \t]*=.*\n?/gm, '');
  const quoted = (text: string) =>
    /^[\w+/=.-]+$/.test(text) ? text : `"${text.replace(/["\\$`]/g, '\\$&')}"`;
  return (
    `TGCACHE_REQUIREPASS=${quoted(password)}\n` +
    `TGCACHE_CLUSTER_SECRET=${quoted(clusterSecret)}\n${others}`
  );
}

/** Reads the settings in a systemd `EnvironmentFile`, whose values must each be on one line. */
export function readSecretsFile(file: string): Given[] {
  const lines = readFileSync(file, 'utf8').matchAll(/^[ \t]*(\w+)[ \t]*=(.*)/gm);
  const variables = [...lines].map(([, name, value]) => [name, unquoted(value!.trim())]);
  const settings = readEnvironment(Object.fromEntries(variables));
  return settings.map((given) => ({ ...given, from: file }));
}

function unquoted(value: string): string {
  if (/^'.*'$/.test(value)) return value.slice(1, -1);
  if (/^".*"$/.test(value)) return value.slice(1, -1).replace(/\\(["\\$`])/g, '$1');
  return value.replace(/\\(.)/g, '$1');
}

/** Returns the node's configuration as the service sees it. Throws TgError BAD_CONFIG. */
export function readNodeConfig(paths: MachinePaths, secrets: readonly Given[]): NodeConfig {
  return nodeConfig([...secrets, ...readConfigFile(paths.config)], machineAddresses());
}

export function secretsIn(settings: Settings): Secrets {
  return { password: settings.get('requirepass'), clusterSecret: settings.get('cluster-secret') };
}

/** Throws TgError BAD_CONFIG if a node would refuse these secrets. */
export function checkSecrets({ password, clusterSecret }: Secrets, from: string): void {
  const given = [
    { name: 'requirepass', value: password, from },
    { name: 'cluster-secret', value: clusterSecret, from },
  ];
  refuseExampleSecrets(new Settings(given));
}
