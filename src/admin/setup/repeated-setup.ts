/**
 * Runs `setup` on a machine that already has a node.yaml. By default, that only finishes an
 * interrupted run. It can also add a name, replace the secrets, or found a cluster again.
 */
import { existsSync } from 'node:fs';
import { MiB } from '../../limits.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { Settings } from '../../settings/settings.js';
import { permitFile } from '../../storage/founding-files.js';
import { approveFounding, hasData, leaveFoundingFiles } from './founding.js';
import { unitFile, wantedSecrets } from './fresh-setup.js';
import { parseHosts } from './hosts.js';
import { foreignHostProblem } from './identity.js';
import {
  conflict,
  type Machine,
  refusal,
  type SetupOperator,
  type SetupRequest,
  type SetupResult,
} from './machine.js';
import {
  certifiedNode,
  hasIssuedCertificate,
  installedTls,
  issueTexts,
  newAuthority,
  readTexts,
  reissuedCertificate,
  sharedNames,
  tlsFiles,
} from './machine-certificates.js';
import { checkSecrets, hostsIn, readNodeConfig, readSecretsFile } from './node-files.js';
import { givenOf, passedSettings, usualSettings } from './passed-settings.js';
import { checkMembers, clusterIn } from './running-members.js';
import { existingSecrets, makeSecretsPrivate, newSecrets, secretsFile } from './secrets-file.js';
import type { Service } from './service.js';
import type { Secrets, Token } from './token.js';

export class RepeatedSetup {
  private readonly config: NodeConfig;

  constructor(
    private readonly machine: Machine,
    private readonly operator: SetupOperator,
    private readonly service: Service,
    private readonly request: SetupRequest,
  ) {
    const { paths } = machine;
    const secrets = existsSync(paths.secrets) ? readSecretsFile(paths.secrets) : [];
    this.config = readNodeConfig(paths, secrets);
  }

  async run(): Promise<SetupResult> {
    const { paths } = this.machine;
    const { token: given, restore, replacesSecrets } = this.request;
    const hosts = await this.checkMachine();
    this.checkSettings();
    if (replacesSecrets) return { token: await this.replaceSecrets(hosts), hasStarted: true };
    const secrets = existingSecrets(this.config.settings, wantedSecrets(given, restore), paths);
    const installed = this.tokenWith(hosts, secrets);
    this.checkTls(installed);
    // An operator may have stopped the node on purpose, for example to restore a backup. If it has
    // data but not our unit, then something else runs it.
    const isFinished =
      !existsSync(paths.unfinished) && (existsSync(paths.unit) || hasData(this.config.dataDir));
    const isFounder = await this.isFounder();
    let token = installed;
    if (isFounder) token = await this.found(installed);
    else if (!isFinished) await this.finish(hosts);
    makeSecretsPrivate(paths);
    const named = await this.addNames(token);
    const hasStarted = isFounder || !isFinished;
    if (!hasStarted && named === token) {
      this.operator.say('This machine is already set up, so nothing was changed.');
    }
    return { token: named, hasStarted };
  }

  /** Returns the installed node's initial members. Throws if the request is for another node. */
  private async checkMachine(): Promise<string[]> {
    const { config, request } = this;
    const { paths, network } = this.machine;
    const found = hostsIn(config);
    if (found === null) throw conflict(`${paths.config} has members that setup didn't write`);
    const hosts = parseHosts(found);
    // Another shard's token may bring the new secrets.
    const wanted = request.hosts ?? (request.replacesSecrets ? hosts : request.token?.hosts);
    if (wanted !== undefined && wanted.join() !== hosts.join()) {
      throw conflict(`${paths.config} is for the cluster of ${hosts.join(', ')}`);
    }
    const own = [config.peerAdvertise.host, config.peerListen.host];
    if (request.address !== undefined && !own.includes(request.address)) {
      throw conflict(`${paths.config} is for the machine ${own[0]}`);
    }
    const foreign = await foreignHostProblem(config.peerListen.host, network);
    if (foreign !== null) throw conflict(`${paths.config} is for ${foreign}`);
    return hosts;
  }

  private checkSettings(): void {
    const { memoryBytes, settings = {} } = this.request;
    const present = this.config.settings;
    const wanted = new Settings([...givenOf(settings, '--set'), ...usualSettings(true)]);
    const hasOtherMemory =
      memoryBytes !== undefined && Math.abs(memoryBytes - present.number('memory-limit')) >= MiB;
    const changed = hasOtherMemory
      ? 'memory-limit'
      : Object.keys(settings).find((name) => wanted.get(name) !== present.get(name));
    if (changed === undefined) return;
    throw refusal(
      `this machine is already set up. To change it, edit ${changed} in ` +
        `${this.machine.paths.config} and run 'sudo tgcache-node restart'`,
    );
  }

  private checkTls({ tls }: Token): void {
    const { paths } = this.machine;
    const { token, isPlain, certificateFiles, names = [] } = this.request;
    if (isPlain && tls !== null) throw conflict(`${paths.config} turns TLS on`);
    if (tls === null && (token?.tls || certificateFiles)) {
      throw conflict(`${paths.config} doesn't turn TLS on`);
    }
    const [wanted, own] = [token?.tls?.authority, tls?.authority];
    if (wanted && own && wanted.privateKey !== own.privateKey) {
      throw conflict(`${paths.caKey} belongs to a different CA from the token's`);
    }
    if (names.length > 0 && !own) throw refusal("--name is only for certificates from setup's CA");
    if (certificateFiles === undefined) return;
    const cert = this.config.settings.get('tls-cert-file');
    const certificateIn = (file: string) =>
      readTexts({ ...certificateFiles, cert: file }).node.certificate;
    if (certificateIn(cert) === certificateIn(certificateFiles.cert)) return;
    throw refusal(`this machine is already set up. To renew its certificate, replace ${cert}`);
  }

  private tokenWith(hosts: readonly string[], secrets: Secrets): Token {
    const tls = installedTls(this.config, this.machine.paths);
    return { hosts, ...secrets, tls, settings: passedSettings(this.config, tls !== null) };
  }

  /** The first machine's own command doesn't count, so that it is always safe to repeat. */
  private async isFounder(): Promise<boolean> {
    const { hosts, token, restore } = this.request;
    const { dataDir, isSpare } = this.config;
    if (restore === undefined && (hosts === undefined || token === undefined)) return false;
    const isEmpty = (await clusterIn(dataDir)) === null;
    if (restore === undefined) return isEmpty && !isSpare && !existsSync(permitFile(dataDir));
    if (isSpare) throw refusal("this machine is a spare, so it can't found a cluster");
    if (isEmpty) return true;
    throw refusal(
      `${dataDir} holds a cluster's data, which setup never deletes. To replace that cluster, ` +
        'first stop its nodes and empty their data directories',
    );
  }

  private async found(token: Token): Promise<Token> {
    const { machine, operator, service, config } = this;
    const { hosts, password } = token;
    service.requirePrograms();
    const members = await checkMembers(machine, config, hosts);
    const { restore } = this.request;
    const wanted = { config, members, formerHosts: hosts, password, restore };
    const founding = await approveFounding(machine, operator, wanted);
    const result = { ...token, password: founding.password };
    checkSecrets(result, 'the password');
    await this.changeWhileStopped(async () => {
      if (result.password !== password) await service.write(secretsFile(result, machine.paths));
      await leaveFoundingFiles(founding, config.dataDir, service);
    });
    return result;
  }

  private async finish(hosts: readonly string[]): Promise<void> {
    this.service.requirePrograms();
    await checkMembers(this.machine, this.config, hosts);
    await this.service.begin();
    await this.start();
    this.operator.say(`Finished the setup with the existing ${this.machine.paths.config}.`);
  }

  private async changeWhileStopped(change: () => Promise<void>): Promise<void> {
    await this.service.begin();
    await this.service.stop();
    await change();
    await this.start();
  }

  private async start(): Promise<void> {
    const { paths } = this.machine;
    if (!existsSync(paths.unit)) await this.service.write(unitFile(paths));
    await this.service.finish();
  }

  private async addNames(token: Token): Promise<Token> {
    const { paths } = this.machine;
    if (!token.tls?.authority) return token;
    const { authority } = token.tls;
    const names = this.withWantedNames(token.tls.names);
    if (names.length === token.tls.names.length) return token;
    await this.service.write(await reissuedCertificate(this.config, names, authority, paths));
    this.operator.say(`Reissued ${paths.certificate}, which the node loads within seconds.`);
    return { ...token, tls: { names, authority } };
  }

  private withWantedNames(present: readonly string[]): string[] {
    const { token, names = [] } = this.request;
    const own = certifiedNode(this.config).hosts;
    const all = new Set([...present, ...(token?.tls?.names ?? []), ...names]);
    return [...all].filter((name) => !own.includes(name));
  }

  /** The node is restarted, so that no connection with the former secrets survives. */
  private async replaceSecrets(hosts: readonly string[]): Promise<Token> {
    const { machine, service, config } = this;
    const { paths } = machine;
    const { token } = this.request;
    const { password, clusterSecret } = token ?? newSecrets();
    const secrets = { password, clusterSecret };
    checkSecrets(secrets, 'the token');
    const files = [secretsFile(secrets, paths)];
    const replacesCa = hasIssuedCertificate(config, paths);
    if (replacesCa) {
      const authority = token ? token.tls?.authority : await newAuthority();
      if (!authority) throw refusal("this machine uses setup's CA, but the token has none");
      const names = this.withWantedNames(sharedNames(config, paths));
      files.push(...tlsFiles(await issueTexts(certifiedNode(config), names, authority), paths));
    } else if (token?.tls?.authority) {
      throw refusal("the token has a CA, but this machine's certificate isn't from setup");
    }
    await this.operator.confirm(
      `This replaces the password${replacesCa ? ', the CA' : ''} and the cluster secret, and ` +
        "restarts the node. It can't reach the other nodes or serve applications until they " +
        'have the new ones too.',
    );
    await this.changeWhileStopped(async () => {
      for (const file of files) await service.write(file);
    });
    return this.tokenWith(hosts, secrets);
  }
}
