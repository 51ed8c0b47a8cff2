/** Boots a fresh copy of the guest in QEMU, and runs commands in it over SSH. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { probePort } from '../processes/shared/probe-port.js';
import { waitFor } from '../processes/shared/wait-for.js';
import { type Invocation, quote, Shell } from '../processes/shell.js';
import { copyClone, guestAddresses, images } from './images.js';
import { copyImage, RecordedDisk } from './recorded-disk.js';

/** The address at which the guest reaches servers that the tests run. */
export const hostAddress = '10.0.0.254';
const tap = 'tgcache-guest';

/** Prepares an empty network namespace, whose only link leads to the guest. */
export const networkSetup = [
  'ip link set lo up',
  `ip tuntap add ${tap} mode tap`,
  `ip address add ${hostAddress}/24 dev ${tap}`,
  `ip link set ${tap} up`,
].join('; ');

/** The directory in the guest that holds the clone's examples. Commands start there. */
export const cloneDir = '/srv/clone';

/** Like `waitFor`, but leaves enough time for an emulated guest on a busy host. */
export function eventually<T>(what: string, probe: () => Promise<T | null> | T | null): Promise<T> {
  return waitFor(what, probe, 15 * 60_000, 4000);
}

function hasKvm(): boolean {
  // Some cloud machines offer /dev/kvm without hardware support, and it can't boot a stock kernel.
  if (!/^flags.* (vmx|svm)\b/m.test(fs.readFileSync('/proc/cpuinfo', 'latin1'))) return false;
  try {
    fs.closeSync(fs.openSync('/dev/kvm', 'r+'));
    return true;
  } catch {
    return false;
  }
}

/**
 * Without KVM, `-icount` ties the guest's clock to the instructions that it executes. Otherwise,
 * the guest would be too slow for the default timeouts. AVX is slow to emulate, so the CPU lacks
 * it.
 */
const processor = hasKvm()
  ? '-accel kvm -cpu host -smp 2'
  : '-accel tcg,tb-size=1024 -cpu Westmere -icount shift=0';

/** Most of these options turn off work that is slow under emulation. */
const kernelOptions = [
  'rw console=ttyS0 loglevel=4 net.ifnames=0 mitigations=off norandmaps nokaslr init_on_alloc=0',
  'tsc=reliable no_timer_check nowatchdog cryptomgr.notests lsm=capability',
];

export class Guest extends Shell<string | Buffer> {
  readonly dir = fs.mkdtempSync(path.join(tmpdir(), 'tgcache-vm-'));
  readonly disks: readonly RecordedDisk[];
  /** QEMU, and then the SSH connection that all commands share. */
  private processes: ChildProcess[] = [];

  private constructor(diskCount: number) {
    super();
    this.disks = [...'defg']
      .slice(0, diskCount)
      .map((letter) => new RecordedDisk(`${this.dir}/vd${letter}`, `/dev/vd${letter}`));
    copyImage(images.system, `${this.dir}/system`);
  }

  /** Boots a guest that has up to four empty disks, whose writes are recorded. */
  static async start(diskCount = 0): Promise<Guest> {
    const links: { ifname: string }[] = JSON.parse(String(execFileSync('ip', ['-json', 'link'])));
    if (!links.some(({ ifname }) => ifname === tap)) throw new Error('run this with test:vm');
    const guest = new Guest(diskCount);
    try {
      await guest.boot();
      copyClone(`${guest.dir}/clone`, 'examples', '.dockerignore');
      const archive = execFileSync('tar', ['-cC', guest.dir, 'clone'], { maxBuffer: 1 << 26 });
      await guest.run('tar -xmC /srv', archive);
    } catch (error) {
      await guest.close();
      throw error;
    }
    return guest;
  }

  async boot(): Promise<void> {
    const drive = (id: string, file: string, options: string) => [
      ...['-drive', `if=none,id=${id},format=raw,${options},file=${file.replaceAll(',', ',,')}`],
      ...['-device', `virtio-blk-pci,drive=${id}`],
    ];
    const consoleLog = `${this.dir}/console`;
    fs.writeFileSync(consoleLog, '');
    const qemu = this.spawn('qemu-system-x86_64', [
      ...`-nodefaults -display none -no-reboot -m 6G -device virtio-rng-pci ${processor}`.split(
        ' ',
      ),
      ...['-kernel', images.kernel, '-initrd', images.initrd, '-append', kernelOptions.join(' ')],
      ...['-serial', `file:${consoleLog}`],
      ...['-nic', `tap,ifname=${tap},script=no,downscript=no,model=virtio-net-pci`],
      ...drive('system', `${this.dir}/system`, 'cache=unsafe'),
      ...drive('base', images.base, 'readonly=on'),
      ...drive('package', images.package, 'readonly=on'),
      ...this.disks.flatMap((disk, at) => disk.attach(`data${at}`)),
    ]);
    await eventually('the guest to boot', () => {
      const text = fs.readFileSync(consoleLog, 'latin1');
      if (qemu.exitCode !== null || /Started.*ssh\./.test(text)) return true;
      throw new Error(text.slice(-1000));
    });
    if (qemu.exitCode !== null) throw new Error(`QEMU exited with code ${qemu.exitCode}`);
    await this.connectSsh();
  }

  private async connectSsh(): Promise<void> {
    // sshd can start before the guest has an address, and the SSH client only tries once.
    await eventually("the guest's network", () => probePort(guestAddresses[0], 22));
    const ssh = this.spawn('ssh', ['-M', '-N', ...this.sshOptions]);
    const isSettled = () => ssh.exitCode !== null || fs.existsSync(`${this.dir}/ssh`);
    await eventually('the SSH connection', () => isSettled() || null);
    if (ssh.exitCode !== null) throw new Error(`SSH exited with code ${ssh.exitCode}`);
  }

  private spawn(program: string, args: readonly string[]): ChildProcess {
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
    this.processes.push(child);
    return child;
  }

  private get sshOptions(): string[] {
    const options = [
      'IdentitiesOnly=yes IdentityAgent=none BatchMode=yes StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null LogLevel=error KexAlgorithms=curve25519-sha256',
    ].flatMap((line) => line.split(' ').map((option) => `-o${option}`));
    const files = ['-F', 'none', '-i', images.sshKey, '-S', `${this.dir}/ssh`];
    return [...files, ...options, `root@${guestAddresses[0]}`];
  }

  invocationOf(script: string, input: string | Buffer = ''): Invocation {
    const command = `set -eo pipefail; mkdir -p ${cloneDir}; cd ${cloneDir}\n${script}`;
    return { program: 'ssh', args: [...this.sshOptions, command], input };
  }

  protected poll(what: string, probe: () => Promise<string>): Promise<string> {
    return eventually(what, probe);
  }

  async write(file: string, text: string): Promise<void> {
    await this.run(`install -D -m 644 /dev/stdin ${quote(file)}`, text);
  }

  /** Makes a port on the guest's loopback address available on the tests' loopback address. */
  forward(port: number): void {
    const address = `127.0.0.1:${port}`;
    execFileSync('ssh', ['-O', 'forward', '-L', `${address}:${address}`, ...this.sshOptions]);
  }

  /**
   * Cuts the power at a moment when a disk has unflushed writes, and drops some of their sectors.
   * Returns the number of bytes lost.
   */
  async cutPower(): Promise<number> {
    const qemu = this.processes[0]!;
    const isStopped = (task: string) =>
      /^State:\tT/m.test(fs.readFileSync(`/proc/${qemu.pid}/task/${task}/status`, 'latin1'));
    const isDirty = () => this.disks.some((disk) => disk.hasUnflushedWrites);
    const probe = async () => {
      if (!isDirty()) return null;
      qemu.kill('SIGSTOP');
      const tasks = () => fs.readdirSync(`/proc/${qemu.pid}/task`);
      await waitFor('QEMU to pause', () => tasks().every(isStopped) || null);
      if (isDirty() && this.disks.every((disk) => disk.readEpochs() !== null)) return true;
      qemu.kill('SIGCONT');
      return null;
    };
    await waitFor('unflushed writes', probe, 15 * 60_000, 2);
    await this.kill();
    return this.disks.reduce((sum, disk) => sum + disk.losePower(), 0);
  }

  private async kill(): Promise<void> {
    const running = this.processes.filter((each) => (each.exitCode ?? each.signalCode) === null);
    this.processes = [];
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(running.map((child) => once(child, 'exit')));
    fs.rmSync(`${this.dir}/ssh`, { force: true });
  }

  async close(): Promise<void> {
    await this.kill();
    fs.rmSync(this.dir, { recursive: true, force: true });
  }
}
