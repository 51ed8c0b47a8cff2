/** Builds the guest's disks from Debian's and conda-forge's packages, and caches them. */

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { version } from '../../../src/version.js';
import { root } from '../deployment/sandbox.js';
import { kubernetes, nodePrefix } from '../processes/tools.js';

const cache = path.join(root, 'node_modules/.cache/tgcache-vm');
export const images = {
  kernel: `${cache}/system/kernel`,
  initrd: `${cache}/system/initrd`,
  sshKey: `${cache}/system/key`,
  system: `${cache}/system/disk`,
  /** Mounted at /srv/base. It holds the stand-in for the Dockerfile's base image. */
  base: `${cache}/base/disk`,
  /** Mounted at /srv/package. It holds the package, both as a file and installed. */
  package: `${cache}/package/disk`,
};

/** The production guide's three addresses, and one for a fourth node. */
export const guestAddresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'] as const;

const systemPackages = [
  'linux-image-cloud-amd64 tiny-initramfs busybox-static systemd-sysv udev dbus sudo procps',
  'openssh-server iproute2 iptables conntrack e2fsprogs xfsprogs curl redis-tools rclone',
  'docker.io docker-cli docker-buildx docker-compose containernetworking-plugins',
  'systemd-container tcpdump',
];

/** Under emulation, each of these would delay the boot by seconds. */
const maskedUnits = [
  'apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service fstrim.timer getty.target',
  'systemd-logind.service systemd-binfmt.service systemd-pstore.service ldconfig.service',
  'systemd-hwdb-update.service systemd-journal-catalog-update.service modprobe@.service',
  'sys-kernel-debug.mount sys-kernel-tracing.mount sys-kernel-config.mount dev-hugepages.mount',
];

/** Runs a command in the current directory. Its output is only shown if it fails. */
function run(program: string, ...args: string[]): void {
  const env = { ...process.env, INITRD: 'No', LC_ALL: 'C' };
  const result = spawnSync(program, args, { env, encoding: 'utf8', maxBuffer: 1 << 26 });
  if (result.status === 0) return;
  throw new Error(`${program} failed: ${result.error ?? result.stdout + result.stderr}`);
}

function write(file: string, lines: readonly string[], mode = 0o644): void {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.rmSync(file, { force: true });
  fs.writeFileSync(file, `${lines.join('\n')}\n`, { mode });
}

/**
 * Installs Debian in ./tree, from the host's mirror, and removes all references to that network.
 */
function bootstrap(suite: string, packages: readonly string[]): void {
  const query = ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian'];
  const [mirror] = execFileSync('apt-get', query, { encoding: 'utf8' }).split('\n');
  if (!mirror) throw new Error("apt doesn't know a Debian mirror: run apt-get update");
  const omitted = ['doc', 'man', 'locale'].map((name) => `path-exclude=/usr/share/${name}/*`);
  const options = ['force-unsafe-io', ...omitted].map((option) => `--dpkgopt=${option}`);
  const include = `--include=${packages.join(' ')}`;
  const command = ['mmdebstrap', '--variant=apt', include, ...options, suite, 'tree', mirror];
  // With its own mounts, an interrupted build can't leave the host's /dev mounted in the cache.
  run('unshare', '--mount', ...command);
  write('tree/etc/hosts', ['127.0.0.1 localhost guest']);
  write('tree/etc/hostname', ['guest']);
  write('tree/etc/resolv.conf', ['nameserver 127.0.0.1']);
  write('tree/etc/apt/sources.list', []);
}

/** Copies Node.js and npm to /opt/node-MAJOR. */
function addNode(major: number): void {
  const [from, to] = [nodePrefix(major), `tree/opt/node-${major}`];
  const linked = execFileSync('ldd', [`${from}/bin/node`], { encoding: 'utf8' });
  const libraries = [...linked.matchAll(/\/bin\/\.\.\/lib\/(?:\.\/)*(\S+) \(/g)];
  fs.mkdirSync(`${to}/lib/node_modules`, { recursive: true });
  for (const [, name] of libraries) fs.copyFileSync(`${from}/lib/${name}`, `${to}/lib/${name}`);
  run('cp', '-r', `${from}/lib/node_modules/npm`, `${to}/lib/node_modules`);
  run('install', '-D', `${from}/bin/node`, `${to}/bin/node`);
}

function selectNode(major: number): void {
  const prefix = `/opt/node-${major}`;
  fs.symlinkSync(`${prefix}/bin/node`, 'tree/usr/local/bin/node');
  fs.symlinkSync(`${prefix}/lib/node_modules/npm/bin/npm-cli.js`, 'tree/usr/local/bin/npm');
  write(`tree${prefix}/lib/node_modules/npm/npmrc`, ['prefix=/usr/local']);
}

function makeDisk(dir: string, size: string): void {
  run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0', '-d', dir, 'disk', size);
}

/** Debian's initrd runs udev, which is slow under emulation. This one only mounts the disk. */
function makeInitrd(release: string): void {
  const script = [
    '#!/busybox sh',
    '/busybox insmod disk.ko',
    '/busybox mount -t devtmpfs dev /dev',
    '/busybox mount -t ext4 /dev/vda /new',
    'exec /busybox switch_root /new /sbin/init',
  ];
  write('early/init', script, 0o755);
  for (const name of ['dev', 'new']) fs.mkdirSync(`early/${name}`);
  fs.copyFileSync('tree/usr/bin/busybox', 'early/busybox');
  const driver = `tree/usr/lib/modules/${release}/kernel/drivers/block/virtio_blk.ko.xz`;
  fs.writeFileSync('early/disk.ko', execFileSync('early/busybox', ['xzcat', driver]));
  run('sh', '-c', 'cd early && find . | ./busybox cpio -o -H newc > ../initrd');
}

function buildSystem(): void {
  bootstrap('trixie', systemPackages);
  for (const major of [20, 26]) addNode(major);
  selectNode(26);
  run('cp', `${kubernetes}/kubelet`, `${kubernetes}/kube-proxy`, 'tree/usr/local/bin');
  run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'guest', '-f', 'key');
  run('install', '-m', '644', 'key.pub', 'tree/etc/ssh/test_key');
  write('tree/etc/ssh/sshd_config.d/test.conf', ['AuthorizedKeysFile /etc/ssh/test_key']);
  write('tree/etc/fstab', [
    '/dev/vda / ext4 defaults 0 0',
    '/dev/vdb /srv/base ext4 ro 0 0',
    '/dev/vdc /srv/package ext4 ro 0 0',
  ]);
  write('tree/etc/systemd/network/eth0.network', [
    ...['[Match]', 'Name=eth0', '[Network]', 'LinkLocalAddressing=no', 'IPv6AcceptRA=no'],
    ...guestAddresses.map((address) => `Address=${address}/24`),
  ]);
  const systemctl = (...args: string[]) => run('chroot', 'tree', 'systemctl', ...args);
  systemctl('enable', 'systemd-networkd');
  systemctl('disable', 'docker.service', 'docker.socket', 'containerd');
  systemctl('mask', ...maskedUnits.join(' ').split(' '));
  const keepOnly = (dir: string, wanted: RegExp) => {
    for (const name of fs.readdirSync(dir)) if (!wanted.test(name)) fs.rmSync(`${dir}/${name}`);
  };
  keepOnly('tree/usr/lib/systemd/system-generators', /fstab/);
  keepOnly('tree/usr/lib/udev/rules.d', /^(80-drivers|99-systemd)/);
  const [release] = fs.readdirSync('tree/usr/lib/modules');
  fs.copyFileSync(`tree/boot/vmlinuz-${release}`, 'kernel');
  makeInitrd(release!);
  makeDisk('tree', '16G');
}

/** The guest has no network, so the base image already has what the Dockerfile installs. */
function buildBase(): void {
  bootstrap('bookworm', ['ca-certificates rclone redis-tools']);
  run('chroot', 'tree', 'useradd', '--uid', '1000', '--create-home', 'node');
  addNode(24);
  selectNode(24);
  fs.mkdirSync('files');
  run('tar', '-cf', 'files/base.tar', '-C', 'tree', '--exclude=./opt/*/lib/node_modules', '.');
  makeDisk('files', '1G');
}

/** Returns the files that aren't ignored, including uncommitted ones. */
function filesIn(...places: string[]): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', ...places];
  const names = execFileSync('git', args, { cwd: root, encoding: 'utf8' }).split('\0');
  return names.filter((name) => name !== '' && fs.existsSync(path.join(root, name)));
}

/** Copies these parts of the clone to a directory, without the user's passwords and backups. */
export function copyClone(to: string, ...places: string[]): void {
  for (const name of filesIn(...places)) {
    fs.mkdirSync(path.dirname(`${to}/${name}`), { recursive: true });
    fs.copyFileSync(path.join(root, name), `${to}/${name}`);
  }
}

const programSources = ['src', 'cmd', 'web', '.ci', '.npmrc', 'package*.json', 'tsconfig.json'];

/** Runs the commands of the Dockerfile's first stage, which need the npm registry. */
function buildPackage(): void {
  // Vite ignores tsconfig.json below node_modules, so this can't be built in the cache.
  const source = fs.mkdtempSync(path.join(tmpdir(), 'tgcache-source-'));
  try {
    copyClone(source, ...programSources, 'docs', 'examples', 'LICENSE', 'README.md');
    run(process.execPath, `${source}/.ci/release.mjs`, '--package-only');
    const name = `tgcache-${version}.tgz`;
    run('install', '-D', '-m', '644', `${source}/release/${name}`, `files/${name}`);
    run('npm', 'install', '--global', '--prefix', 'files/installed', `./files/${name}`);
  } finally {
    fs.rmSync(source, { recursive: true, force: true });
  }
  makeDisk('files', '1G');
}

/** Builds a disk in its own directory, unless that was done with the same inputs. */
function buildOnce(name: string, inputs: readonly string[], build: () => void): void {
  const hash = createHash('sha256');
  for (const file of inputs) hash.update(file).update(fs.readFileSync(path.join(root, file)));
  const dir = path.join(cache, name);
  const marker = path.join(dir, `built-${hash.digest('hex').slice(0, 16)}`);
  if (fs.existsSync(marker)) return;
  console.log(`Building the guest's ${name} disk`);
  const startMs = performance.now();
  fs.rmSync(dir, { recursive: true, force: true });
  fs.mkdirSync(dir, { recursive: true });
  process.chdir(dir);
  try {
    build();
  } finally {
    for (const each of ['tree', 'files', 'early'])
      fs.rmSync(each, { recursive: true, force: true });
    process.chdir(root);
  }
  fs.writeFileSync(marker, '');
  console.log(`Built it in ${Math.round((performance.now() - startMs) / 1000)} s`);
}

export function buildImages(): void {
  const recipe = 'test/harness/vm/images.ts';
  buildOnce('system', [recipe], buildSystem);
  buildOnce('base', [recipe], buildBase);
  // `setup` reads its files from examples/systemd.
  const sources = filesIn(...programSources, 'examples/systemd');
  const code = sources.filter((name) => !name.endsWith('.md'));
  buildOnce('package', [recipe, ...code], buildPackage);
}
