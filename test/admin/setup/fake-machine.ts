/** A machine whose files are in a temporary directory, and whose programs are recorded. */
import * as fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import type { NodeStatus } from '../../../src/admin/client/status.js';
import type { Network } from '../../../src/admin/setup/identity.js';
import { MachinePaths } from '../../../src/admin/setup/machine-paths.js';
import { type Machine, Setup } from '../../../src/admin/setup/setup.js';
import { formatHostPort, type HostPort } from '../../../src/net/host-port.js';

export const GiB = 2 ** 30;
export const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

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
  roles: NodeStatus['role'][] = [];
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
    return new Setup(this, { say, print: say });
  }

  readonly run = async (...words: string[]): Promise<void> => {
    const command = words.join(' ');
    const hasUser = this.commands.some((each) => each.startsWith('useradd'));
    if (words[0] === 'id' && hasUser) return;
    if (words[0] === 'id' || (this.failing !== null && command.startsWith(this.failing))) {
      throw new Error(`Command failed: ${command}`);
    }
    this.commands.push(command);
  };

  diskOf = () => ({ device: 1, freeBytes: this.freeBytes });
  isPortOpen = async (address: HostPort) => this.openPorts.includes(formatHostPort(address));
  statusOf = async () => this.roles.map((role) => ({ role }) as NodeStatus);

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
