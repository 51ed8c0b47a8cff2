/** Checks the settings of `setup --set`, and chooses those that the token passes on. */
import type { NodeConfig } from '../../settings/node-config.js';
import { type Given, isSecret, Settings } from '../../settings/settings.js';
import { settingsTable } from '../../settings/settings-table.js';
import { parseSet } from '../../settings/sources.js';
import { CommandError } from '../command-error.js';
import { MachinePaths } from './machine-paths.js';
import { exampleSettings, tlsSettings } from './node-files.js';
import type { SettingValues } from './token.js';

/** These aren't stored in the log, but a machine without them would be less protected. */
const protections = [
  'tls-port',
  'tls-replication',
  'tls-auth-clients',
  'tls-auth-clients-user',
  'tls-peer-names',
  'tls-protocols',
  'tls-ciphers',
  'tls-ciphersuites',
  'http-tls',
  'http-tls-auth-clients',
];

/** Any machine may become the first leader, whose values then apply to the whole cluster. */
const forFirstLeader = [
  'shard-name',
  ...settingsTable.filter((each) => each.clusterWide && each.isSupported).map(({ name }) => name),
];

export const isPassed = (name: string): boolean =>
  protections.includes(name) || forFirstLeader.includes(name);

const ownOptions: SettingValues = {
  'memory-limit': '--memory',
  'restore-from': '--restore',
  'tls-ca-cert-file': '--cacert',
  'tls-cert-file': '--cert',
  'tls-key-file': '--key',
};

/** Parses the arguments of --set. Throws CommandError or TgError BAD_CONFIG. */
export function parseSettings(texts: readonly string[]): SettingValues {
  const given = texts.map(parseSet);
  for (const { name } of given) {
    if (isSecret(name)) {
      const advice = 'put it in /etc/tgcache/secrets, because other users can see arguments';
      throw new CommandError(`${name} is a secret, so ${advice}`, 2);
    }
    if (name in ownOptions) throw new CommandError(`use ${ownOptions[name]} to set ${name}`, 2);
  }
  return Object.fromEntries(given.map(({ name, value }) => [name, value]));
}

export function givenOf(values: SettingValues, from: string): Given[] {
  return Object.entries(values).map(([name, value]) => ({ name, value, from }));
}

/** Returns a node's settings before --set and the token have changed any. */
export function usualSettings(usesTls: boolean): Given[] {
  const tls = usesTls ? tlsSettings(new MachinePaths()) : {};
  return [...givenOf(tls, 'setup'), ...exampleSettings()];
}

/** Returns those of a node's settings that another machine wouldn't get by default. */
export function passedSettings(config: NodeConfig, usesTls: boolean): SettingValues {
  const { settings, isFromSetup, clientListen, clientTlsListen } = config;
  const usual = new Settings(usualSettings(usesTls));
  // The token of a cluster from 0.15.0 stays readable for that release.
  const names = [...(usesTls ? protections : []), ...(isFromSetup ? forFirstLeader : [])];
  // A new machine has no need to accept plain text from peers, or from clients that use TLS here.
  const isNeedless = (name: string) =>
    (name === 'tls-replication' && settings.get(name) === 'optional') ||
    (name === 'tls-port' && clientTlsListen?.port === clientListen.port);
  const changed = names.filter((name) => settings.get(name) !== usual.get(name));
  return Object.fromEntries(
    changed
      .filter((name) => !isNeedless(name))
      .map((name) => [name, settings.requested(name) ?? settings.get(name)]),
  );
}

/** Says what a new cluster with these settings removes when it is full. */
export function describeEviction(settings: Settings): string {
  const policy = settings.get('maxmemory-policy');
  if (policy === 'noeviction') return 'nothing, so writes fail';
  if (policy.startsWith('volatile-')) return 'any key with a TTL, including sessions and locks';
  if (policy !== 'reloadable-tlru') return 'any unprotected key, including sessions and locks';
  const prefixes = settings.get('evict-prefixes');
  if (prefixes !== '') return `only keys under ${prefixes} and values from guarded fills`;
  return (
    'only values from guarded fills. Other writes fail then, unless you list the prefixes of ' +
    'your cached values in evict-prefixes'
  );
}
