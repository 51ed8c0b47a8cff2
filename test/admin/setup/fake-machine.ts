/** A machine whose files are in a temporary directory, and whose programs are recorded. */
import * as fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { thisMachine } from '../../../cmd/this-machine.js';
import type { NodeStatus } from '../../../src/admin/client/status.js';
import { CommandError } from '../../../src/admin/command-error.js';
import type { Greeting } from '../../../src/admin/restore/living-members.js';
import type { Network } from '../../../src/admin/setup/identity.js';
import type { CheckedBackup, Machine, SetupRequest } from '../../../src/admin/setup/machine.js';
import { MachinePaths } from '../../../src/admin/setup/machine-paths.js';
import { readNodeConfig, readSecretsFile } from '../../../src/admin/setup/node-files.js';
import { Setup } from '../../../src/admin/setup/setup.js';
import { newestLevel } from '../../../src/levels.js';
import { formatHostPort, type HostPort } from '../../../src/net/host-port.js';
import type { PeerHello } from '../../../src/ports.js';
import { IdentityFile } from '../../../src/storage/identity-file.js';

export const GiB = 2 ** 30;
export const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

/** Returns the greeting of a member that is in a cluster, and only has a plaintext port. */
export function member(fields: Partial<PeerHello> = {}): PeerHello {
  const levels = { level: newestLevel(), clusterLevel: newestLevel() };
  return { clusterId: 'old', clientAddress: '10.0.0.2:7001', ...levels, ...fields } as PeerHello;
}

export class FakeMachine implements Machine {
  readonly root = fs.realpathSync(fs.mkdtempSync(path.join(tmpdir(), 'tgcache-setup-')));
  readonly paths = new MachinePaths(this.root);
  readonly network: Network;
  readonly lines: string[] = [];
  /** The commands that changed something. */
  readonly commands: string[] = [];
  memoryBytes = 4 * GiB;
  freeBytes = 100 * GiB;
  openPorts: string[] = [];
  /** The answers of the running nodes, by their hosts. */
  greetings: Record<string, Greeting> = {};
  /** How the running nodes refuse a client without a certificate or a password. */
  clientRefusal = 'NOAUTH';
  backup: Partial<CheckedBackup> = {};
  hasGroup = false;
  /** The operator's answers. */
  agrees = true;
  typedPassword = '';
  readonly questions: string[] = [];
  /** Commands that start with this text fail. */
  failing: string | null = null;

  constructor(address = '10.0.0.1', names: Record<string, string[]> = {}) {
    this.network = {
      ownAddresses: () => ['192.0.2.1', address],
      resolve: async (host) => (net.isIP(host) ? [host] : (names[host] ?? [])),
      sourceFor: async () => address,
    };
    for (const name of ['node', 'tgcache-node']) this.write(`/usr/bin/${name}`, '');
    for (const dir of ['/etc', '/run/systemd/system']) {
      fs.mkdirSync(this.paths.of(dir), { recursive: true });
    }
    onTestFinished(() => fs.rmSync(this.root, { recursive: true }));
  }

  get setup(): Setup {
    const say = (line: string) => void this.lines.push(line);
    const confirm = async (what: string) => {
      this.questions.push(what);
      if (!this.agrees) throw new CommandError('nothing was changed');
    };
    return new Setup(this, {
      say,
      print: say,
      confirm,
      askPassword: async () => this.typedPassword,
    });
  }

  get config() {
    return readNodeConfig(this.paths, readSecretsFile(this.paths.secrets));
  }

  /** The names of the files in the data directory. */
  get data(): string[] {
    return fs.existsSync(this.paths.data) ? fs.readdirSync(this.paths.data).sort() : [];
  }

  /** Does to the data directory what a node does when it joins or founds a cluster. */
  async enterCluster(clusterId = 'old'): Promise<void> {
    fs.rmSync(this.paths.data, { recursive: true, force: true });
    fs.mkdirSync(this.paths.data, { recursive: true });
    const file = await IdentityFile.open(this.paths.data, 'n1', false, 'leveldb');
    await file.save({ ...file.identity, clusterId });
  }

  async expectRefusal(request: SetupRequest, reason: string): Promise<void> {
    const state = () => [
      this.files(),
      this.data,
      [...this.commands],
      fs.readdirSync(this.paths.of('/run')),
    ];
    const before = state();
    await expect(this.setup.run(request)).rejects.toThrow(reason);
    expect(state()).toEqual(before);
  }

  readonly run = async (...words: string[]): Promise<string> => {
    const command = words.join(' ');
    const fail = () => Promise.reject(new Error(`Command failed: ${command}`));
    if (this.failing !== null && command.startsWith(this.failing)) return fail();
    const hasUser = this.commands.some((each) => each.startsWith('useradd'));
    if (words[0] === 'id') return hasUser ? `${process.getuid?.() ?? 0}\n` : fail();
    if (words[0] === 'getent') return this.hasGroup ? '' : fail();
    this.commands.push(command);
    return '';
  };

  diskOf = async () => ({ device: 1, freeBytes: this.freeBytes });
  isPortOpen = async (address: HostPort) => this.openPorts.includes(formatHostPort(address));
  statusOf = async () => [{ refusal: this.clientRefusal } as NodeStatus];
  greet = async (_: unknown, addresses: readonly string[]) =>
    addresses.map((address) => this.greetings[address.replace(':17001', '')] ?? null);
  certificateProblems = thisMachine().certificateProblems;
  checkBackup = async (file: string) => ({
    file,
    takenAtMs: 0,
    keyCount: 7,
    acceptsPassword: () => true,
    takesConfiguredPassword: false,
    ...this.backup,
  });

  write(file: string, text: string): void {
    fs.mkdirSync(path.dirname(this.paths.of(file)), { recursive: true });
    fs.writeFileSync(this.paths.of(file), text);
  }

  /** Returns the text of each file in /etc. */
  files(): Record<string, string> {
    const entries = fs.readdirSync(this.paths.of('/etc'), { recursive: true, withFileTypes: true });
    const read = ({ parentPath, name }: fs.Dirent) => [
      name,
      fs.readFileSync(path.join(parentPath, name), 'utf8'),
    ];
    return Object.fromEntries(entries.filter((each) => each.isFile()).map(read));
  }
}
