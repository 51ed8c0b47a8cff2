/**
 * Implements `tgcache-node setup`, which writes a node's files and starts its service. It checks
 * everything before its first change, and never replaces a file.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { MiB } from '../../limits.js';
import type { HostPort } from '../../net/host-port.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { Settings } from '../../settings/settings.js';
import type { Login } from '../client/login.js';
import { leaderOf, type NodeStatus } from '../client/status.js';
import { CommandError } from '../command-error.js';
import { type Operator, sizeText } from '../operator.js';
import { parseHosts } from './hosts.js';
import { type Identity, identify, type Network } from './identity.js';
import type { MachinePaths } from './machine-paths.js';
import {
  backupCount,
  checkSecrets,
  clientAddress,
  configText,
  hostsIn,
  peerAddress,
  readNodeConfig,
  readSecretsFile,
  secretsIn,
  secretsText,
  unitText,
} from './node-files.js';
import { type NewFile, type RunProgram, Service } from './service.js';
import { chooseMemory, type Disk, diskWarnings } from './sizes.js';
import type { Secrets, Token } from './token.js';

/** Everything that setup learns from the outside or does to it, apart from its files. */
export interface Machine {
  readonly paths: MachinePaths;
  readonly memoryBytes: number;
  readonly network: Network;
  readonly run: RunProgram;
  diskOf(dir: string): Disk;
  isPortOpen(address: HostPort): Promise<boolean>;
  statusOf(addresses: readonly HostPort[], login: Login): Promise<NodeStatus[]>;
}

export interface SetupRequest {
  /** The members of a new cluster, or those in the token. Empty if neither was given. */
  readonly hosts: readonly string[];
  /** The secrets in the token. */
  readonly secrets?: Secrets | undefined;
  readonly address?: string | undefined;
  readonly memoryBytes?: number | undefined;
}

export interface SetupResult {
  readonly token: Token;
  /** False if the machine was already set up, so that nothing was changed. */
  readonly hasStarted: boolean;
}

const undoHint = 'To start over, see "Undo a setup" in docs/operate/production.md';
const tlsWarning =
  "Warning: the token doesn't include TLS, so a machine that uses it serves plain text. Write " +
  "that machine's node.yaml and secrets before you run setup there.";

export class Setup {
  readonly service: Service;

  constructor(
    private readonly machine: Machine,
    private readonly operator: Pick<Operator, 'say' | 'print'>,
  ) {
    this.service = new Service(machine.paths, machine.run);
  }

  /** Prints the files that a fresh machine would get, without the secrets. */
  async dryRun(request: SetupRequest): Promise<void> {
    const { files, notes } = await this.plan(request, { dryRun: true });
    const hidden = this.secretsFile({ password: 'HIDDEN', clusterSecret: 'HIDDEN' });
    for (const { path, text, mode } of [hidden, ...files]) {
      const fate = existsSync(path) ? 'exists and would be kept' : `mode ${mode.toString(8)}`;
      this.operator.print(`==> ${path} (${fate}) <==\n${text}`);
    }
    for (const note of [...notes, 'Nothing was changed.']) this.operator.say(note);
  }

  /** Throws CommandError, or TgError BAD_CONFIG if an existing file is invalid. */
  async run(request: SetupRequest): Promise<SetupResult> {
    const { paths } = this.machine;
    this.service.requireAccess();
    if (!existsSync(paths.config)) {
      return { token: await this.setUpFresh(request), hasStarted: true };
    }
    const config = readNodeConfig(
      paths,
      existsSync(paths.secrets) ? readSecretsFile(paths.secrets) : [],
    );
    const token = this.tokenOf(config, request);
    // An operator may have stopped the node on purpose, for example to restore a backup. If it has
    // data but not our unit, then something else runs it.
    const isFinished =
      !existsSync(paths.unfinished) && (existsSync(paths.unit) || hasData(config.dataDir));
    if (isFinished) this.operator.say('This machine is already set up, so nothing was changed.');
    else {
      this.service.requirePrograms();
      await this.service.install([this.unitFile()]);
      this.operator.say(`Finished the setup with the existing ${paths.config}.`);
    }
    if (config.clientTlsListen !== null || config.settings.get('tls-replication') !== 'no') {
      this.operator.say(tlsWarning);
    }
    return { token, hasStarted: !isFinished };
  }

  private async setUpFresh(request: SetupRequest): Promise<Token> {
    const { paths } = this.machine;
    const { hosts } = request;
    const { identity, files, notes } = await this.plan(request, { dryRun: false });
    const secrets = this.chooseSecrets(request);
    this.service.requirePrograms();
    if (request.secrets === undefined) await this.refuseExistingCluster(hosts);
    else if (identity.isSpare) await this.requireRunningCluster(identity, hosts, secrets);
    const all = [this.secretsFile(secrets), ...files];
    const done = all.map(({ path }) => `${existsSync(path) ? 'Kept' : 'Wrote'} ${path}`);
    if (hasData(paths.data)) done.push(`Kept the data in ${paths.data}`);
    await this.service.install(all);
    for (const line of [...notes, ...done]) this.operator.say(line);
    return { hosts, ...secrets };
  }

  private async plan(request: SetupRequest, { dryRun }: { readonly dryRun: boolean }) {
    const { paths, network, memoryBytes } = this.machine;
    const { hosts, address, secrets } = request;
    if (hosts.length === 0) {
      throw new CommandError(
        "list the addresses of a new cluster's machines, or use --token to join a cluster",
        2,
      );
    }
    const isNewCluster = secrets === undefined;
    const identity = await identify({ hosts, address, isNewCluster, dryRun }, network);
    const memory = chooseMemory(memoryBytes, request.memoryBytes);
    const text = configText(hosts, identity, memory, paths);
    const { id, listenHost, isSpare } = identity;
    const reserve = memory.hasSmallReserve ? ' with a small reserve' : '';
    const [data, backups] = [this.machine.diskOf(paths.data), this.machine.diskOf(paths.backups)];
    const notes = [
      `Node:    ${id} on ${listenHost}${isSpare ? ', as a spare' : ''}`,
      `Memory:  ${sizeText(memory.limitBytes)} of the machine's ${sizeText(memoryBytes)}` +
        `${reserve}, which holds ${sizeText(memory.dataBytes)} of data`,
      `Backups: daily, and the latest ${backupCount} stay in ${paths.backups}`,
      ...diskWarnings(memory.dataBytes, backupCount, { data, backups }),
    ];
    return { identity, files: [{ path: paths.config, text, mode: 0o644 }, this.unitFile()], notes };
  }

  private secretsFile(secrets: Secrets): NewFile {
    return { path: this.machine.paths.secrets, text: secretsText(secrets), mode: 0o600 };
  }

  private unitFile(): NewFile {
    return { path: this.machine.paths.unit, text: unitText(), mode: 0o644 };
  }

  /** A secrets file may be left from an interrupted run, or hold the operator's own choice. */
  private chooseSecrets(request: SetupRequest): Secrets {
    const { paths } = this.machine;
    if (existsSync(paths.secrets)) {
      return this.existingSecrets(new Settings(readSecretsFile(paths.secrets)), request);
    }
    const generate = () => randomBytes(24).toString('hex');
    if (request.secrets === undefined) return { password: generate(), clusterSecret: generate() };
    checkSecrets(request.secrets, 'the token');
    return request.secrets;
  }

  private existingSecrets(settings: Settings, { secrets: wanted }: SetupRequest): Secrets {
    const file = this.machine.paths.secrets;
    const secrets = secretsIn(settings);
    if (secrets.password === '' || secrets.clusterSecret === '') {
      throw conflict(`${file} doesn't set both TGCACHE_REQUIREPASS and TGCACHE_CLUSTER_SECRET`);
    }
    checkSecrets(secrets, file);
    if (wanted !== undefined && secretsText(wanted) !== secretsText(secrets)) {
      throw conflict(`${file} has different secrets from the token`);
    }
    return secrets;
  }

  /** Returns the token of the installed node. Throws if the request asks for another node. */
  private tokenOf(config: NodeConfig, request: SetupRequest): Token {
    const { paths } = this.machine;
    const found = hostsIn(config);
    if (found === null) throw conflict(`${paths.config} has members that setup didn't write`);
    const hosts = parseHosts(found);
    if (request.hosts.length > 0 && request.hosts.join() !== hosts.join()) {
      throw conflict(`${paths.config} is for the cluster of ${hosts.join(', ')}`);
    }
    const { address, memoryBytes } = request;
    const own = [config.peerAdvertise.host, config.peerListen.host];
    if (address !== undefined && !own.includes(address)) {
      throw conflict(`${paths.config} is for the machine ${own[0]}`);
    }
    const limitBytes = config.settings.number('memory-limit');
    if (memoryBytes !== undefined && Math.abs(memoryBytes - limitBytes) >= MiB) {
      throw new CommandError(
        `nothing was changed, because this machine is already set up. To change its memory, ` +
          `edit memory-limit in ${paths.config} and restart the service`,
        2,
      );
    }
    return { hosts, ...this.existingSecrets(config.settings, request) };
  }

  /** Catches the first machine's command on another machine, or on its own replacement. */
  private async refuseExistingCluster(hosts: readonly string[]): Promise<void> {
    const advice = 'To join that cluster, use --token';
    if (hasData(this.machine.paths.data)) {
      throw conflict(`${this.machine.paths.data} holds a cluster's data. ${advice}`);
    }
    const open = await Promise.all(hosts.map((host) => this.machine.isPortOpen(peerAddress(host))));
    const running = hosts.find((_, at) => open[at]);
    if (running === undefined) return;
    throw new CommandError(
      `nothing was changed, because ${running} already runs a node. ${advice}. Running setup ` +
        'again on that machine prints the token',
      2,
    );
  }

  /** Otherwise, a typo in the list would turn a machine that the cluster waits for into a spare. */
  private async requireRunningCluster(
    { host }: Identity,
    hosts: readonly string[],
    { password }: Secrets,
  ): Promise<void> {
    const nodes = await this.machine.statusOf(hosts.map(clientAddress), { password });
    // A cluster whose password has been changed refuses the token's, but still accepts the node.
    if (leaderOf(nodes) !== null || nodes.some(({ role }) => role === 'refused')) return;
    throw new CommandError(
      `nothing was changed. This machine (${host}) isn't among ${hosts.join(', ')}, so it can ` +
        "only join as a spare, but that cluster doesn't answer or has no leader yet",
    );
  }
}

function hasData(dir: string): boolean {
  return existsSync(dir) && readdirSync(dir).some((name) => name !== 'lost+found');
}

function conflict(reason: string): CommandError {
  return new CommandError(`nothing was changed, because ${reason}. ${undoHint}`, 2);
}
