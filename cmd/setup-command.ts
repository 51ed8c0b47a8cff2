/** Defines `tgcache-node setup`, which turns this machine into a node of a production cluster. */
import { type Command, Option } from 'commander';
import { isPasswordRefused } from '../src/admin/client/refusals.js';
import type { NodeStatus } from '../src/admin/client/status.js';
import { CommandError } from '../src/admin/command-error.js';
import { awaitFirstStatus, type FirstStatus } from '../src/admin/setup/first-status.js';
import { parseHost, parseHosts } from '../src/admin/setup/hosts.js';
import { installedNode, readInstalledConfig } from '../src/admin/setup/installed-node.js';
import type {
  CertificateFiles,
  Machine,
  SetupOperator,
  SetupRequest,
  SetupResult,
} from '../src/admin/setup/machine.js';
import { peerOf } from '../src/admin/setup/node-files.js';
import { parseSettings } from '../src/admin/setup/passed-settings.js';
import { Setup } from '../src/admin/setup/setup.js';
import {
  containsToken,
  formatToken,
  parseToken,
  type Token,
  tokenLengthMax,
} from '../src/admin/setup/token.js';
import { limits } from '../src/limits.js';
import { formatHostPort } from '../src/net/host-port.js';
import type { NodeConfig } from '../src/settings/node-config.js';
import { setupTokenVariable } from '../src/settings/sources.js';
import { size } from './option-values.js';
import { promptForSecret, readInput } from './secret-input.js';
import { addSendCommand } from './send-command.js';
import { settingOption } from './settings-help.js';
import { statusTable } from './status-table.js';
import { withProblems } from './status-verdict.js';
import { print, say, terminal } from './terminal.js';
import { thisMachine } from './this-machine.js';

interface SetupOptions extends Partial<CertificateFiles> {
  readonly token?: true;
  readonly name: readonly string[];
  readonly tls: boolean;
  readonly set: readonly string[];
  readonly address?: string;
  readonly memory?: number;
  readonly restore?: string;
  readonly replaceSecrets?: true;
  readonly yes?: true;
  readonly dryRun?: true;
}

const notes = `
List the machines on the first one, and use --token on the others. The token also sets up a spare
or a replacement. With both, a new cluster or shard gets the token's secrets and CA. Only the token
goes to standard output, and running setup again prints it again.`;

export function addSetupCommand(program: Command): void {
  const ownFiles = ['cacert', 'cert', 'key'];
  program
    .command('setup')
    .description('set up this machine as a node of a production cluster, under systemd')
    .argument('[HOST...]', "the addresses or names of a new cluster's machines, including this one")
    .option('--token', `read a cluster's token from ${setupTokenVariable}, a pipe or a prompt`)
    .addOption(
      new Option(
        '--name <HOST>',
        'add a name that leads to all machines to the certificate; repeatable',
      )
        .argParser((name: string, before: readonly string[]) => [...before, name])
        .default([], 'none')
        .conflicts(ownFiles),
    )
    .addOption(new Option('--no-tls', 'use plain text, on a trusted network').conflicts(ownFiles))
    .option('--cacert <FILE>', "your own CA's certificate; needs --cert and --key")
    .option('--cert <FILE>', "this machine's certificate from your own CA")
    .option('--key <FILE>', 'private key for that certificate')
    .addOption(settingOption("any setting that isn't a secret; repeatable"))
    .option('--address <HOST>', "this machine's address or name (default: detected)")
    .option(
      '--memory <SIZE>',
      "the node's memory limit (default: all but 1 GiB, or half of a small machine)",
      size(limits.memoryLimitBytesMin, 2 ** 50),
    )
    .option('--restore <FILE>', 'rebuild a lost cluster from this backup; use it on one machine')
    .addOption(
      new Option(
        '--replace-secrets',
        'replace the password, cluster secret and CA after a leak',
      ).conflicts(['restore', 'dryRun', ...ownFiles]),
    )
    .option('--yes', "don't ask for confirmation")
    .option(
      '--dry-run',
      'print the files without changing anything; needs neither root nor systemd',
    )
    .addHelpText('after', notes)
    .action(setUp);
  addSendCommand(program);
}

async function setUp(hosts: readonly string[], options: SetupOptions): Promise<void> {
  const machine = thisMachine();
  const operator = { ...terminal(options), askPassword };
  const setup = new Setup(machine, operator);
  const given = requestOf(hosts, options);
  // Don't ask for the token if it can't be used.
  if (!options.dryRun) setup.service.requireAccess();
  const request = { ...given, token: options.token && parseToken(await readToken()) };
  if (options.dryRun) return setup.dryRun(request);
  const result = await setup.run(request);
  const config = readInstalledConfig(machine.paths, say);
  const isNews = isNewsToOthers(result.token, request);
  // A new token is printed first, so that it isn't lost if the node fails to start.
  if (isNews && result.hasStarted) printToken(result.token, request);
  const status = config && (await firstStatus(machine, setup, config, result));
  if (isNews && !result.hasStarted) {
    await confirmIfOutdated(status?.nodes ?? [], machine, operator);
    printToken(result.token, request);
  }
  if (config === null) return;
  if (status === null)
    say("\nThe node isn't running. To start it, run: sudo systemctl start tgcache");
  else report(status, config, result.token, machine);
}

function requestOf(hosts: readonly string[], options: SetupOptions): SetupRequest {
  const { cacert, cert, key, address } = options;
  if (hosts.some(containsToken)) {
    throw new CommandError(
      'use --token without the token, because other users can see arguments. It asks for the ' +
        'token, which already lists the machines',
      2,
    );
  }
  const certificateFiles = cacert && cert && key ? { cacert, cert, key } : undefined;
  if (certificateFiles === undefined && (cacert ?? cert ?? key) !== undefined) {
    throw new CommandError('--cacert, --cert and --key must be given together', 2);
  }
  return {
    hosts: hosts.length > 0 ? parseHosts(hosts) : undefined,
    address: address === undefined ? undefined : parseHost(address),
    memoryBytes: options.memory,
    names: options.name.map(parseHost),
    isPlain: !options.tls,
    certificateFiles,
    settings: parseSettings(options.set),
    restore: options.restore,
    replacesSecrets: options.replaceSecrets,
  };
}

async function readToken(): Promise<string> {
  const variable = process.env[setupTokenVariable];
  if (variable) return variable;
  if (process.stdin.isTTY) return promptForSecret('Paste the token');
  return readInput(tokenLengthMax, 'the input is not a token');
}

async function askPassword(why: string): Promise<string> {
  const variable = process.env.TGCACHE_REQUIREPASS;
  if (variable) return variable;
  if (!process.stdin.isTTY) {
    throw new CommandError(
      `${why} Nothing was changed: put the current one in TGCACHE_REQUIREPASS`,
      2,
    );
  }
  say(why);
  const password = await promptForSecret("Enter the cluster's current password");
  if (password === '') throw new CommandError('nothing was changed');
  return password;
}

/** Returns whether the other machines need another token than the one that the operator has. */
function isNewsToOthers(token: Token, { token: given, hosts, restore }: SetupRequest): boolean {
  if (given === undefined) return true;
  const isFounder = hosts !== undefined || restore !== undefined;
  return isFounder && formatToken(token) !== formatToken(given);
}

function printToken(token: Token, { token: given, replacesSecrets }: SetupRequest): void {
  const flags = replacesSecrets ? '--replace-secrets --token' : '--token';
  const which = given === undefined ? 'this token' : 'this new token';
  say(`\nOn the other machines, run 'sudo tgcache-node setup ${flags}' with ${which}.`);
  say('It gives full control of the cluster. Keep it in a password manager, apart from backups.\n');
  print(formatToken(token));
}

/** Returns null if the node was already set up, and has been stopped. */
async function firstStatus(
  machine: Machine,
  { service }: Setup,
  config: NodeConfig,
  { token: { hosts, password }, hasStarted }: SetupResult,
): Promise<FirstStatus | null> {
  if (!hasStarted && !(await service.isActive())) return null;
  const { nodes } = installedNode(config, { password }, machine.paths, say);
  const watched = { config, nodes: { ...nodes, isInstalled: true }, hosts, hasStarted };
  return awaitFirstStatus(watched, machine, service);
}

const refusesPassword = ({ refusal }: NodeStatus) => refusal !== null && isPasswordRefused(refusal);

const outdatedPassword = ({ paths }: Machine) =>
  `The cluster refuses the password in ${paths.secrets}. If it has been changed, edit ` +
  'TGCACHE_REQUIREPASS in that file on every machine.';

/** The operator can insist, because no password works if the default user is turned off. */
async function confirmIfOutdated(
  nodes: readonly NodeStatus[],
  machine: Machine,
  operator: SetupOperator,
): Promise<void> {
  if (!nodes.some(refusesPassword)) return;
  await operator.confirm(`${outdatedPassword(machine)} Until then, the token has the old one.`);
}

function report(status: FirstStatus, config: NodeConfig, token: Token, machine: Machine): void {
  const { paths } = machine;
  if (status.absent.length > 0) {
    say(`\nThe node is running, and waiting for ${status.absent.map(peerOf).join(', ')}.`);
    say('If setup has already run there, check the firewall.');
  } else if (status.lacksFounder) {
    say('\nAll machines are empty, and the token alone never creates a cluster. On one of them:');
    say('  To restore a backup: sudo tgcache-node setup --token --restore FILE');
    say(`  To start afresh:     sudo tgcache-node setup ${token.hosts.join(' ')} --token`);
  } else if (status.nodes.some(refusesPassword)) say(`\n${outdatedPassword(machine)}`);
  else say(`\n${withProblems(statusTable(status.nodes), status.nodes)}`);
  const own = config.clientTlsAdvertise ?? config.clientAdvertise;
  const address = formatHostPort({ ...own, host: token.tls?.names[0] ?? own.host });
  const usesTls = config.clientTlsAdvertise !== null;
  say(`\nCluster status:       sudo tgcache-node cluster status`);
  say(`URL for applications: ${usesTls ? 'rediss' : 'redis'}://:PASSWORD@${address}`);
  say(`Password:             sudo grep REQUIREPASS ${paths.secrets}`);
  const cacert = config.settings.get('tls-ca-cert-file');
  if (usesTls && cacert !== '') {
    say(`CA for applications:  ${cacert} (never add it to a system's trust store)`);
  }
}
