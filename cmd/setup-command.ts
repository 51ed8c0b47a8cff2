/** Defines `tgcache-node setup`, which turns this machine into a node of a production cluster. */
import { createInterface } from 'node:readline/promises';
import type { Command } from 'commander';
import { isPortOpen } from '../src/admin/client/open-port.js';
import { statusOfMembers } from '../src/admin/client/status.js';
import { CommandError } from '../src/admin/command-error.js';
import { awaitFirstStatus } from '../src/admin/setup/first-status.js';
import { parseHost, parseHosts } from '../src/admin/setup/hosts.js';
import { realNetwork } from '../src/admin/setup/identity.js';
import { installedNode, readInstalledConfig } from '../src/admin/setup/installed-node.js';
import { MachinePaths } from '../src/admin/setup/machine-paths.js';
import { peerAddress } from '../src/admin/setup/node-files.js';
import { runProgram } from '../src/admin/setup/service.js';
import { type Machine, Setup, type SetupResult } from '../src/admin/setup/setup.js';
import { diskOf } from '../src/admin/setup/sizes.js';
import {
  containsToken,
  formatToken,
  parseToken,
  tokenLengthMax,
} from '../src/admin/setup/token.js';
import { detectMemory } from '../src/assembly/detect-memory.js';
import { limits } from '../src/limits.js';
import { formatHostPort } from '../src/net/host-port.js';
import { setupTokenVariable } from '../src/settings/sources.js';
import { size } from './option-values.js';
import { statusTable } from './status-table.js';
import { withProblems } from './status-verdict.js';
import { print, say } from './terminal.js';

interface SetupOptions {
  readonly token?: true;
  readonly address?: string;
  readonly memory?: number;
  readonly dryRun?: true;
}

const notes = `
List the machines on the first one, and use --token on the others. The token also sets up a spare
or a replacement. Only the token goes to standard output, and running setup again prints it again.`;

export function addSetupCommand(program: Command): void {
  program
    .command('setup')
    .description('set up this machine as a node of a production cluster, under systemd')
    .argument('[HOST...]', "the addresses or names of a new cluster's machines, including this one")
    .option('--token', `read a cluster's token from ${setupTokenVariable}, a pipe or a prompt`)
    .option('--address <HOST>', "this machine's address or name (default: detected)")
    .option(
      '--memory <SIZE>',
      "the node's memory limit (default: all but 1 GiB, or half of a small machine)",
      size(limits.memoryLimitBytesMin, 2 ** 50),
    )
    .option(
      '--dry-run',
      'print the files without changing anything; needs neither root nor systemd',
    )
    .addHelpText('after', notes)
    .action(setUp);
}

async function setUp(hosts: readonly string[], options: SetupOptions): Promise<void> {
  if ((options.token && hosts.length > 0) || hosts.some(containsToken)) {
    throw new CommandError(
      'use --token without arguments, because other users can see those. It asks for the token, ' +
        'which already lists the machines',
      2,
    );
  }
  const machine: Machine = {
    paths: new MachinePaths(),
    memoryBytes: detectMemory().hardBytes,
    network: realNetwork,
    run: runProgram,
    diskOf,
    isPortOpen,
    statusOf: statusOfMembers,
  };
  const setup = new Setup(machine, { say, print });
  const listed = hosts.length > 0 ? parseHosts(hosts) : [];
  const address = options.address === undefined ? undefined : parseHost(options.address);
  // Don't ask for the token if it can't be used.
  if (!options.dryRun) setup.service.requireAccess();
  const token = options.token && parseToken(await readToken());
  const request = {
    hosts: token?.hosts ?? listed,
    secrets: token,
    address,
    memoryBytes: options.memory,
  };
  if (options.dryRun) return setup.dryRun(request);
  const result = await setup.run(request);
  if (token === undefined) {
    say("\nOn the other machines, run 'sudo tgcache-node setup --token' with this token.");
    say("Keep it secret, because it contains the cluster's password.\n");
    print(formatToken(result.token));
  }
  await reportState(machine, setup, result);
}

async function readToken(): Promise<string> {
  const variable = process.env[setupTokenVariable];
  if (variable) return variable;
  if (process.stdin.isTTY) return promptForToken();
  let text = '';
  for await (const chunk of process.stdin) {
    text += chunk;
    if (text.length > tokenLengthMax) throw new CommandError('the input is not a token', 2);
  }
  return text;
}

async function promptForToken(): Promise<string> {
  // Without an output stream, the terminal doesn't show what is typed.
  const terminal = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write("Paste the token (it won't be shown): ");
  // Ctrl-C and Ctrl-D close the interface, which ends its lines.
  const { value = '' } = await terminal[Symbol.asyncIterator]().next();
  terminal.close();
  say('');
  return value;
}

async function reportState(
  machine: Machine,
  { service }: Setup,
  { token: { hosts, password }, hasStarted }: SetupResult,
): Promise<void> {
  const { paths } = machine;
  const config = readInstalledConfig(paths, say);
  if (config === null) return;
  if (!hasStarted && !(await service.isActive())) {
    return say("\nThe node isn't running. To start it, run: sudo systemctl start tgcache");
  }
  const { nodes } = installedNode(config, { password }, paths, say);
  const status = await awaitFirstStatus({ ...config, nodes, hosts, hasStarted }, machine, service);
  if (status.absent.length === 0) say(`\n${withProblems(statusTable(status.nodes), status.nodes)}`);
  else {
    const peers = status.absent.map((host) => formatHostPort(peerAddress(host)));
    say(`\nThe node is running, and waiting for ${peers.join(', ')}.`);
    say('If setup has already run there, check the firewall.');
  }
  const address = formatHostPort(nodes.addresses[0]!);
  say(`\nCluster status:       sudo tgcache-node cluster status`);
  say(`URL for applications: ${nodes.tls ? 'rediss' : 'redis'}://:PASSWORD@${address}`);
  say(`Password:             sudo grep REQUIREPASS ${paths.secrets}`);
}
