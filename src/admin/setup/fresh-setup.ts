/** Sets up a machine that has no node.yaml yet. It checks everything before its first change. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { parseCertificates } from '../../net/tls/key-pair.js';
import { alternativeNamesIn, isNameOfNode } from '../../net/tls/peer-names.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { Settings } from '../../settings/settings.js';
import { CommandError } from '../command-error.js';
import { sizeText } from '../operator.js';
import { approveFounding, type Founding, hasData, leaveFoundingFiles } from './founding.js';
import { identify } from './identity.js';
import {
  conflict,
  type Machine,
  refusal,
  type SetupOperator,
  type SetupRequest,
} from './machine.js';
import {
  issueTexts,
  newAuthority,
  readTexts,
  refuseOtherFiles,
  type TlsTexts,
  tlsFiles,
} from './machine-certificates.js';
import { MachinePaths } from './machine-paths.js';
import {
  backupCount,
  checkSecrets,
  configText,
  type NodePlan,
  peerAddress,
  readNodeConfig,
  readSecretsFile,
  secretsIn,
  secretsText,
  unitText,
} from './node-files.js';
import {
  describeEviction,
  givenOf,
  isPassed,
  passedSettings,
  usualSettings,
} from './passed-settings.js';
import { checkMembers, isInCluster } from './running-members.js';
import { existingSecrets, makeSecretsPrivate, newSecrets, secretsFile } from './secrets-file.js';
import type { NewFile, Service } from './service.js';
import { chooseMemory, diskWarnings } from './sizes.js';
import type { Secrets, SettingValues, Token, TokenTls } from './token.js';

export const unitFile = ({ unit }: MachinePaths): NewFile => ({
  path: unit,
  text: unitText(),
  mode: 0o644,
});

export class FreshSetup {
  constructor(
    private readonly machine: Machine,
    private readonly operator: SetupOperator,
    private readonly service: Service,
    private readonly request: SetupRequest,
  ) {}

  /** Prints the files that the machine would get, without secrets or certificates. */
  async dryRun(): Promise<void> {
    const { paths } = this.machine;
    const plan = await this.plan({ dryRun: true });
    const hidden = secretsText({ password: 'HIDDEN', clusterSecret: 'HIDDEN' });
    const secrets = { path: paths.secrets, text: hidden, mode: 0o600 };
    for (const { path, text, mode } of [secrets, this.configFile(plan), unitFile(paths)]) {
      const fate = existsSync(path) ? 'exists and would be kept' : `mode ${mode.toString(8)}`;
      this.operator.print(`==> ${path} (${fate}) <==\n${text}`);
    }
    for (const note of [...(await this.notes(plan)), 'Nothing was changed.']) {
      this.operator.say(note);
    }
  }

  async run(): Promise<Token> {
    const { machine, service, request } = this;
    const { paths } = machine;
    const plan = await this.plan({ dryRun: false });
    const secrets = this.chooseSecrets();
    service.requirePrograms();
    if (this.isFounder && hasData(paths.data)) {
      throw conflict(
        `${paths.data} holds a cluster's data. To join that cluster, use only --token`,
      );
    }
    if (request.token === undefined) await this.refuseRunningNodes(plan.hosts);
    const tls = plan.usesTls ? await this.chooseTls() : null;
    const texts = tls && (await this.tlsTexts(plan, tls));
    const { founding, password, settings } = await this.withTrialFiles(
      plan,
      secrets,
      texts,
      (config) => this.check(config, plan, secrets),
    );
    const token = { hosts: plan.hosts, ...secrets, password, tls, settings };
    const notes = await this.notes(plan);
    const done = await this.install(plan, token, texts, founding);
    for (const line of [...notes, ...done]) this.operator.say(line);
    return token;
  }

  private get isFounder(): boolean {
    return this.request.hosts !== undefined || this.request.restore !== undefined;
  }

  /** Returns the machines of the cluster that the new one replaces. Another shard replaces none. */
  private formerHosts(hosts: readonly string[]): readonly string[] {
    const { token, restore } = this.request;
    const former = token?.hosts ?? [];
    return restore !== undefined || former.some((host) => hosts.includes(host)) ? former : [];
  }

  private async plan({ dryRun }: { readonly dryRun: boolean }): Promise<NodePlan> {
    const { token, address, isPlain, certificateFiles, names = [] } = this.request;
    const hosts = this.request.hosts ?? token?.hosts;
    if (hosts === undefined) {
      throw new CommandError(
        "list the addresses of a new cluster's machines, or use --token to join a cluster",
        2,
      );
    }
    if (isPlain && token?.tls) throw refusal("the token's cluster uses TLS, so omit --no-tls");
    const usesTls = certificateFiles !== undefined || (token ? token.tls !== null : !isPlain);
    if (names.length > 0 && !usesTls) throw refusal('--name is only for a cluster with TLS');
    const isNewCluster = this.isFounder;
    const identity = await identify({ hosts, address, isNewCluster, dryRun }, this.machine.network);
    const memory = chooseMemory(this.machine.memoryBytes, this.request.memoryBytes);
    const plan = { hosts, identity, memory, usesTls, settings: this.chooseSettings(hosts) };
    this.settingsOf(plan).refuseMistakes();
    return plan;
  }

  private chooseSettings(hosts: readonly string[]): SettingValues {
    const { token, settings = {} } = this.request;
    const isOtherShard = this.isFounder && this.formerHosts(hosts).length === 0;
    const passed = Object.entries(token?.settings ?? {}).filter(
      ([name]) => isPassed(name) && !(isOtherShard && name === 'shard-name'),
    );
    return { ...Object.fromEntries(passed), ...settings };
  }

  private settingsOf({ settings, usesTls }: NodePlan): Settings {
    return new Settings([...givenOf(settings, '--set'), ...usualSettings(usesTls)]);
  }

  /** A secrets file may be left from an interrupted run, or hold the operator's own choice. */
  private chooseSecrets(): Secrets {
    const { paths } = this.machine;
    const { token, restore } = this.request;
    if (existsSync(paths.secrets)) {
      const settings = new Settings(readSecretsFile(paths.secrets));
      return existingSecrets(settings, wantedSecrets(token, restore), paths);
    }
    if (token === undefined) return newSecrets();
    checkSecrets(token, 'the token');
    return { password: token.password, clusterSecret: token.clusterSecret };
  }

  private async chooseTls(): Promise<TokenTls> {
    const { token, certificateFiles, names = [] } = this.request;
    if (certificateFiles !== undefined) return { names: [], authority: null };
    const authority = token ? token.tls!.authority : await newAuthority();
    if (authority === null) {
      throw refusal('the cluster has its own CA, so this machine needs --cacert, --cert and --key');
    }
    return { names: [...new Set([...(token?.tls?.names ?? []), ...names])], authority };
  }

  private async tlsTexts({ identity }: NodePlan, { names, authority }: TokenTls) {
    const { paths } = this.machine;
    const node = { id: identity.id, hosts: [identity.host, identity.listenHost] };
    const texts = authority
      ? await issueTexts(node, names, authority)
      : readTexts(this.request.certificateFiles!);
    // The files of an interrupted run can go, because it hasn't printed a token.
    if (!existsSync(paths.unfinished)) refuseOtherFiles(texts, paths);
    return texts;
  }

  /** Catches the first machine's command on another machine, or on its own replacement. */
  private async refuseRunningNodes(hosts: readonly string[]): Promise<void> {
    const open = await Promise.all(hosts.map((host) => this.machine.isPortOpen(peerAddress(host))));
    const running = hosts.find((_, at) => open[at]);
    if (running === undefined) return;
    throw refusal(
      `${running} already runs a node. To join that cluster, use --token. Running setup again ` +
        'on that machine prints the token',
    );
  }

  /** Writes the node's files to a private directory in memory, and reads them as the node would. */
  private async withTrialFiles<Result>(
    plan: NodePlan,
    secrets: Secrets,
    texts: TlsTexts | null,
    use: (config: NodeConfig) => Promise<Result>,
  ): Promise<Result> {
    const { paths } = this.machine;
    const root = mkdtempSync(paths.of('/run/tgcache-setup-'));
    try {
      const trial = new MachinePaths(root);
      mkdirSync(trial.configDir, { recursive: true });
      writeFileSync(trial.config, configText(plan, trial));
      writeFileSync(trial.secrets, secretsFile(secrets, paths).text);
      for (const { path, text } of texts ? tlsFiles(texts, trial) : []) writeFileSync(path, text);
      const config = readNodeConfig(trial, readSecretsFile(trial.secrets));
      if (texts?.caKey === null) await this.checkOwnCertificate(config, texts, trial);
      return await use({ ...config, dataDir: paths.data });
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  }

  private async checkOwnCertificate(config: NodeConfig, { node }: TlsTexts, trial: MachinePaths) {
    const { cacert, cert, key } = this.request.certificateFiles!;
    const withOwnNames = ({ message }: Error) => [
      message
        .replace(trial.caCertificate, cacert)
        .replace(trial.certificate, cert)
        .replace(trial.key, key),
    ];
    const [problem] = await this.machine.certificateProblems(config).catch(withOwnNames);
    if (problem !== undefined) throw refusal(problem);
    const { id, settings } = config;
    if (settings.get('tls-replication') === 'no') return;
    const names = alternativeNamesIn(parseCertificates(node.certificate)[0]!.subjectAltName);
    if (isNameOfNode(names, id, settings.get('tls-peer-names'))) return;
    throw refusal(
      `the other nodes wouldn't accept ${cert} for ${id}. Add the URI tgcache://node/${id} to ` +
        "it, or choose a name that only this cluster's certificates have, with " +
        '--set tls-peer-names=NAME',
    );
  }

  private async check(
    config: NodeConfig,
    { hosts, identity, usesTls }: NodePlan,
    { password }: Secrets,
  ) {
    const { machine, operator, request } = this;
    const settings = passedSettings(config, usesTls);
    const members = await checkMembers(machine, config, hosts);
    // Otherwise, a typo in the list would turn a machine that the cluster waits for into a spare.
    if (identity.isSpare && !members.some(({ hello }) => isInCluster(hello))) {
      throw new CommandError(
        `nothing was changed. This machine (${identity.host}) isn't among ${hosts.join(', ')}, ` +
          "so it can only join as a spare, but that cluster doesn't answer or hasn't formed yet",
      );
    }
    if (!this.isFounder) return { founding: null, password, settings };
    const formerHosts = this.formerHosts(hosts);
    const wanted = { config, members, formerHosts, password, restore: request.restore };
    const founding = await approveFounding(machine, operator, wanted);
    checkSecrets({ ...secretsIn(config.settings), password: founding.password }, 'the password');
    return { founding, password: founding.password, settings };
  }

  /** Writes node.yaml last but one, because a machine that has it counts as configured. */
  private async install(
    plan: NodePlan,
    secrets: Secrets,
    texts: TlsTexts | null,
    founding: Founding | null,
  ): Promise<string[]> {
    const { service } = this;
    const { paths } = this.machine;
    const done: string[] = [];
    const write = async (file: NewFile, isKept: boolean) => {
      if (!isKept) await service.write(file);
      done.push(`${isKept ? 'Kept' : 'Wrote'} ${file.path}`);
    };
    await service.begin();
    const present = existsSync(paths.secrets) ? readSecretsFile(paths.secrets) : [];
    await write(
      secretsFile(secrets, paths),
      secretsIn(new Settings(present)).password === secrets.password,
    );
    makeSecretsPrivate(paths);
    for (const file of texts ? tlsFiles(texts, paths) : []) await write(file, false);
    await leaveFoundingFiles(founding, paths.data, service);
    await write(this.configFile(plan), false);
    await write(unitFile(paths), existsSync(paths.unit));
    if (hasData(paths.data)) done.push(`Kept the data in ${paths.data}`);
    await service.finish();
    return done;
  }

  private configFile(plan: NodePlan): NewFile {
    const { paths } = this.machine;
    return { path: paths.config, text: configText(plan, paths), mode: 0o644 };
  }

  private async notes(plan: NodePlan): Promise<string[]> {
    const { machine, request } = this;
    const { paths } = machine;
    const { identity, memory, usesTls } = plan;
    const settings = this.settingsOf(plan);
    const reserve = memory.hasSmallReserve ? ' with a small reserve' : '';
    const [data, backups] = [await machine.diskOf(paths.data), await machine.diskOf(paths.backups)];
    const isEmptyCluster = this.isFounder && request.restore === undefined;
    const local = Object.keys(request.settings ?? {}).filter((name) => !isPassed(name));
    const hasUsualBackups = !Object.keys(plan.settings).some((name) => name.startsWith('backup-'));
    return [
      `Node:    ${identity.id} on ${identity.listenHost}${identity.isSpare ? ', as a spare' : ''}`,
      `TLS:     ${usesTls ? 'on' : 'off, so keys and passwords cross the network in plain text'}`,
      `Memory:  ${sizeText(memory.limitBytes)} of the machine's ${sizeText(machine.memoryBytes)}` +
        `${reserve}, which holds ${sizeText(memory.dataBytes)} of data`,
      ...(isEmptyCluster ? [`Full:    evicts ${describeEviction(settings)}`] : []),
      ...(hasUsualBackups
        ? [`Backups: daily, and the latest ${backupCount} stay in ${paths.backups}`]
        : []),
      ...(local.length > 0 ? [`Only this machine gets ${local.join(', ')} from --set.`] : []),
      ...diskWarnings(memory.dataBytes, backupCount, { data, backups }),
    ];
  }
}

/** A restore asks for the password if it has to, so only the token's cluster secret must match. */
export function wantedSecrets(token: Token | undefined, restore: string | undefined) {
  if (token === undefined) return {};
  const { password, clusterSecret } = token;
  return restore === undefined ? { password, clusterSecret } : { clusterSecret };
}
