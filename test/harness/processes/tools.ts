/**
 * The programs of others that tests run. A test fails where one is missing, and says what to
 * install. `.ci/tools` installs those of the gate, and with --all those of all test/system.
 */

import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { compiled } from './shared/compiled.js';
import { pgbouncer, postgresProgram } from './shared/postgres.js';

/** Debian's packages for Python belong to this interpreter, whichever is first in the PATH. */
export const python = '/usr/bin/python3';
/** The interpreter for packages from pip, which are newer than Debian's. */
export const pipPython = 'python3';

const built = (file: string) => path.join(compiled('../test/harness/clients'), file);
export const goProgram = built('go/target/clients');
export const javaProgram = built('java/target/program.jar');
export const rustProgram = built('rust/target/debug/program');

/** Debian has only Redis 7.0, so a newer one and Valkey are installed in folders of their own. */
const redis8Folder = 'node_modules/.cache/redis-8';
export const redis8 = path.join(compiled('..'), redis8Folder, 'bin/redis-server');
const valkey9Folder = 'node_modules/.cache/valkey-9';
export const valkey9 = path.join(compiled('..'), valkey9Folder, 'bin/valkey-server');

const cached = (file: string) => path.join(compiled('..'), 'node_modules/.cache', file);
/** Returns the directory that has this version of Node.js from conda-forge. */
export const nodePrefix = (major: number) => cached(`node-${major}`);
export const helm = cached('helm/bin/helm');
/** Debian's Compose is too old to print the project's name. */
export const compose = cached('compose/bin/docker-compose');
/** The folder with etcd, kubectl and the servers of Kubernetes. */
export const kubernetes = cached('kubernetes/bin');
export const coreDns = cached('coredns/bin/coredns');
/** The image has Debian's rclone, which is too old to be an S3 server. */
export const newRclone = cached('rclone/bin/rclone');
/** Debian's Django is too old to have its own Redis backend. */
export const djangoPython = cached('django/bin/python');
/** The directory with Node.js and npm for Windows. Node.js 24 crashes in Debian's Wine. */
export const windowsNode = cached('node-windows');
export const windowsLinker = 'x86_64-w64-mingw32-ld';
export const arm64Libraries = '/usr/aarch64-linux-gnu';

const ownMajor = Number.parseInt(process.versions.node, 10);
/** The path of a Node.js whose major version differs from the one that runs the tests. */
export const otherNode =
  process.env.OTHER_NODE ?? `${nodePrefix(ownMajor === 20 ? 24 : 20)}/bin/node`;

const apt = (packages: string) => `apt-get install ${packages}`;
const laravel = (...parts: string[]) =>
  parts.map((part) => `require 'Illuminate/${part}/autoload.php';`).join(' ');

/** For each tool: how to get it, and a command that succeeds if it is there. */
const tools = {
  'another Node.js': [
    `run .ci/tools --node, or set OTHER_NODE to the path of a version other than ${ownMajor}`,
    ...[otherNode, '-e', `assert(parseInt(process.versions.node) !== ${ownMajor})`],
  ],
  'redis-server': [apt('redis-server'), 'redis-server', '--version'],
  'redis-8': [
    `micromamba create --prefix ./${redis8Folder} --channel conda-forge redis-server=8.8`,
    redis8,
    '--version',
  ],
  'valkey-9': [
    `micromamba create --prefix ./${valkey9Folder} --channel conda-forge valkey-server=9.1`,
    valkey9,
    '--version',
  ],
  'redis-cli': [apt('redis-tools'), 'redis-cli', '--version'],
  'redis-benchmark': [apt('redis-tools'), 'redis-benchmark', '--version'],
  postgresql: [apt('postgresql'), postgresProgram('postgres'), '--version'],
  pgbouncer: [apt('pgbouncer'), pgbouncer, '--version'],
  haproxy: [apt('haproxy'), 'haproxy', '-v'],
  nutcracker: [apt('nutcracker'), 'nutcracker', '--version'],
  nginx: [apt('nginx libnginx-mod-stream'), 'nginx', '-v'],
  prometheus: [apt('prometheus'), 'prometheus', '--version'],
  promtool: [apt('prometheus'), 'promtool', '--version'],
  'systemd-analyze': [apt('systemd'), 'systemd-analyze', '--version'],
  ip: [apt('iproute2'), 'ip', 'netns', 'list'],
  // These run only in a sandbox, where they cannot find the user's clusters and accounts.
  compose: ['.ci/tools --all', 'test', '-x', compose],
  helm: ['.ci/tools --all', 'test', '-x', helm],
  kubernetes: ['.ci/tools --all', 'test', '-x', `${kubernetes}/kube-apiserver`],
  'an S3 server': ['.ci/tools --all', 'test', '-x', newRclone],
  rclone: [apt('rclone'), 'test', '-x', '/usr/bin/rclone'],
  wine: [apt('wine wine64'), 'wine', '--version'],
  // Without it, a program fails to start if its heap happens to cover an address that Wine needs.
  "Wine's preloader": [apt('wine64-preloader'), 'test', '-x', '/usr/lib/wine/wine64-preloader'],
  'a linker for Windows': [apt('binutils-mingw-w64-x86-64'), windowsLinker, '--version'],
  'Node.js for Windows': ['.ci/tools --all', 'test', '-e', `${windowsNode}/node.exe`],
  qemu: [apt('qemu-user'), 'qemu-aarch64', '--version'],
  'libraries for arm64': [
    apt('libstdc++6-arm64-cross libatomic1-arm64-cross'),
    ...['ls', `${arm64Libraries}/lib/libstdc++.so.6`, `${arm64Libraries}/lib/libatomic.so.1`],
  ],
  ps: [apt('procps'), 'ps', '-p', String(process.pid)],
  curl: [apt('curl'), 'curl', '--version'],
  openssl: [apt('openssl'), 'openssl', 'version'],
  prlimit: [apt('util-linux'), 'prlimit', '--version'],
  'user namespaces': [
    'use Linux, and allow them for this user or run the tests as root',
    ...['unshare', '--map-root-user', '--mount', 'true'],
  ],
  script: [apt('bsdutils'), 'script', '--version'],
  'redis-py': [apt('python3-redis'), python, '-c', 'import redis.cluster'],
  celery: [apt('python3-celery python3-redis'), python, '-c', 'import celery, redis'],
  'django-redis': [apt('python3-django-redis'), python, '-c', 'import django_redis'],
  'django-5': ['.ci/tools --all', djangoPython, '-c', 'import django, redis'],
  rails: [apt('ruby-activesupport'), 'ruby', '-ractive_support', '-e', '0'],
  'redis-rb': [apt('ruby-redis'), 'ruby', '-rredis', '-e', '0'],
  bundler: [apt('ruby-bundler'), 'bundle', '--version'],
  composer: [apt('composer'), 'sh', '-c', 'command -v composer'],
  setuptools: [
    apt('python3-pip python3-setuptools python3-wheel'),
    ...[python, '-c', 'import setuptools, wheel, pip'],
  ],
  railties: [apt('ruby-railties'), 'ruby', '-rrails', '-e', '0'],
  'redis-namespace': [
    apt('ruby-redis-namespace ruby-connection-pool'),
    ...['ruby', '-rredis-namespace', '-rconnection_pool', '-e', '0'],
  ],
  'rack-attack': [apt('ruby-rack-attack'), 'ruby', '-rrack/attack', '-e', '0'],
  phpredis: [apt('php-cli php-redis'), 'php', '-r', 'new Redis;'],
  predis: [apt('php-cli php-predis'), 'php', '-r', "require 'Predis/Autoloader.php';"],
  laravel: [
    apt('php-illuminate-cache php-illuminate-redis'),
    'php',
    '-r',
    laravel('Cache', 'Redis'),
  ],
  'laravel-events': [apt('php-illuminate-events'), 'php', '-r', laravel('Events')],
  'laravel-session': [
    apt('php-illuminate-session php-illuminate-config'),
    ...['php', '-r', laravel('Session', 'Config')],
  ],
  'laravel-queue': [
    apt('php-illuminate-queue php-illuminate-redis php-illuminate-events'),
    ...['php', '-r', laravel('Queue', 'Redis', 'Events')],
  ],
  // Only test/vm needs these.
  'a virtual machine': ['.ci/tools --vm', 'qemu-system-x86_64', '--version'],
  mmdebstrap: ['.ci/tools --vm', 'mmdebstrap', '--version'],
  ssh: ['.ci/tools --vm', 'ssh', '-V'],
  coredns: ['.ci/tools --vm', 'test', '-x', coreDns],
  // Only the release check and `npm run queues` need the following ones.
  root: ['run the tests as root', 'sh', '-c', '[ $(id -u) = 0 ]'],
  pip: [apt('python3-pip'), pipPython, '-m', 'pip', '--version'],
  'new-redis-py': ["pip install 'redis>=7'", pipPython, '-c', 'import redis.maint_notifications'],
  django: [
    "pip install 'django>=4' redis",
    ...[pipPython, '-c', 'import django.core.cache.backends.redis, redis'],
  ],
  sidekiq: [apt('ruby-sidekiq'), 'ruby', '-rsidekiq', '-e', '0'],
  go: ['install Go 1.26 or later', 'go', 'version'],
  'go-program': ['go build -C test/harness/clients/go -o target/', 'test', '-e', goProgram],
  'java-program': ['mvn -q -f test/harness/clients/java package', 'test', '-e', javaProgram],
  'rust-program': [
    'cargo build --manifest-path test/harness/clients/rust/Cargo.toml',
    ...['test', '-e', rustProgram],
  ],
} satisfies Record<string, readonly string[]>;
export type Tool = keyof typeof tools;

const found = new Set<Tool>();

/** Returns the error for something that is not installed. */
export function notInstalled(what: string, command: string): Error {
  return new Error(`This test needs ${what}. To get it: ${command}`);
}

/** Throws unless all these tools are installed. Call it in a test, or in `beforeAll`. */
export function needs(...wanted: readonly Tool[]): void {
  for (const tool of wanted.filter((each) => !found.has(each))) {
    const [command, program, ...args] = tools[tool];
    if (spawnSync(program!, args, { stdio: 'ignore' }).status !== 0) {
      throw notInstalled(tool, command!);
    }
    found.add(tool);
  }
}
