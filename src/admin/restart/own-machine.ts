/** Connects `restart` to the real machine: the node's files, and its systemd unit. */
import { accessSync, constants, existsSync } from 'node:fs';
import { Credentials } from '../../net/tls/credentials.js';
import { refuseExampleSecrets } from '../../settings/example-secrets.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { guardPeerPort } from '../../settings/peer-port.js';
import { usesTls } from '../../settings/settings-table.js';
import type { LoginOptions } from '../client/login.js';
import { CommandError } from '../command-error.js';
import { installedNode } from '../setup/installed-node.js';
import type { MachinePaths } from '../setup/machine-paths.js';
import { readNodeConfig, readSecretsFile } from '../setup/node-files.js';
import { type RunProgram, Service } from '../setup/service.js';
import type { Unit } from './restart.js';
import type { OwnNode } from './survey.js';

type Say = (line: string) => void;

/** Throws TgError BAD_CONFIG if the node would refuse to start with its current files. */
export function readOwnNode(paths: MachinePaths, options: LoginOptions, say: Say): OwnNode {
  const config = checkedConfig(paths, say);
  const { nodes, hasOwnPassword } = installedNode(config, options, paths, say);
  const { addresses, ...login } = nodes;
  // While the password is being changed, the nodes take the operator's, and later the file's.
  const inFile = login.user === undefined ? config.settings.get('requirepass') : '';
  return {
    id: config.id,
    address: addresses[0]!,
    http: config.httpAdvertise,
    login: { ...login, isInstalled: hasOwnPassword, ...(inFile && { otherPassword: inFile }) },
  };
}

function checkedConfig(paths: MachinePaths, say: Say): NodeConfig {
  if (!existsSync(paths.config)) {
    const advice = "For a local cluster, use 'tgcache-node cluster restart'";
    throw new CommandError(`this machine has no node in ${paths.configDir}. ${advice}`, 2);
  }
  try {
    accessSync(paths.of('/etc'), constants.W_OK);
  } catch (cause) {
    throw new CommandError('only root can restart the service, so use sudo', 1, { cause });
  }
  const secrets = existsSync(paths.secrets) ? readSecretsFile(paths.secrets) : [];
  const config = guardPeerPort(readNodeConfig(paths, secrets));
  const { settings } = config;
  refuseExampleSecrets(settings);
  for (const { level, text } of config.notes) if (level === 'warn') say(`Warning: ${text}`);
  if (usesTls((name) => settings.get(name))) {
    new Credentials({ settings, logger: { info: () => {}, warn: () => {} } });
  }
  return config;
}

export function systemdUnit(paths: MachinePaths, run: RunProgram): Unit {
  return {
    isActive: () => new Service(paths, run).isActive(),
    hasFailed: () =>
      run('systemctl', 'is-failed', 'tgcache').then(
        () => true,
        () => false,
      ),
    restart: async () => {
      await run('systemctl', 'restart', 'tgcache').catch((cause: Error) => {
        throw new CommandError(cause.message.trim(), 1, { cause });
      });
    },
  };
}
