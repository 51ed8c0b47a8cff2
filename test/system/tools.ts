/**
 * The programs of others that system tests run. A test fails where one is missing, and says what
 * to install. `.ci/run` installs them all.
 */
import { spawnSync } from 'node:child_process';

/** Debian's packages for Python belong to this interpreter, whichever is first in the PATH. */
export const python = '/usr/bin/python3';

const laravel = ['Cache', 'Redis'].map((part) => `require 'Illuminate/${part}/autoload.php';`);

/** For each tool: its packages in Debian, and a command that succeeds if it is installed. */
const tools = {
  'redis-server': ['redis-server', 'redis-server', '--version'],
  'redis-cli': ['redis-tools', 'redis-cli', '--version'],
  'redis-benchmark': ['redis-tools', 'redis-benchmark', '--version'],
  haproxy: ['haproxy', 'haproxy', '-v'],
  nginx: ['nginx libnginx-mod-stream', 'nginx', '-v'],
  promtool: ['prometheus', 'promtool', '--version'],
  'docker-compose': ['docker-compose', 'docker-compose', '--version'],
  curl: ['curl', 'curl', '--version'],
  openssl: ['openssl', 'openssl', 'version'],
  'redis-py': ['python3-redis', python, '-c', 'import redis'],
  celery: ['python3-celery python3-redis', python, '-c', 'import celery, redis'],
  'django-redis': ['python3-django-redis', python, '-c', 'import django_redis'],
  'redis-rb': ['ruby-redis', 'ruby', '-rredis', '-e', '0'],
  phpredis: ['php-cli php-redis', 'php', '-r', 'new Redis;'],
  laravel: ['php-illuminate-cache php-illuminate-redis', 'php', '-r', laravel.join(' ')],
} as const;
export type Tool = keyof typeof tools;

const found = new Set<Tool>();

/** Returns the error for something that is not installed. */
export function notInstalled(what: string, command: string): Error {
  return new Error(`This test needs ${what}. Install it: ${command}`);
}

/** Throws unless all these tools are installed. Call it in a test, or in `beforeAll`. */
export function needs(...wanted: readonly Tool[]): void {
  for (const tool of wanted.filter((each) => !found.has(each))) {
    const [packages, program, ...args] = tools[tool];
    if (spawnSync(program, args, { stdio: 'ignore' }).status !== 0) {
      throw notInstalled(tool, `apt-get install ${packages}`);
    }
    found.add(tool);
  }
}
