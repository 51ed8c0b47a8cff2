/**
 * A stand-in for the `docker` commands in the Docker README, to be run in a sandbox. Compose itself
 * resolves the configuration, which needs no engine. One ordinary node plays the whole cluster, and
 * the directories in ~/volumes play the volumes.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { compose } from '../processes/tools.js';

interface Mount {
  readonly type: string;
  readonly source: string;
  readonly target: string;
}

interface Project {
  readonly name: string;
  readonly services: { n1: { environment: Record<string, string>; volumes: Mount[] } };
  readonly volumes: Record<string, { name: string }>;
}

const volumes = `${homedir()}/volumes`;
const containers = `${homedir()}/containers`;
const args = process.argv.slice(2);
const files: string[] = [];

function exitWith(program: string, words: string[], env = process.env): never {
  process.exit(spawnSync(program, words, { stdio: 'inherit', env }).status ?? 1);
}

function resolveProject(): Project {
  const { status, stdout } = spawnSync(compose, [...files, 'config', '--format', 'json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status !== 0) process.exit(1);
  return JSON.parse(String(stdout));
}

function runCompose(verb: string | undefined): void {
  if (verb === 'config') exitWith(compose, [...files, verb, ...args]);
  const project = resolveProject();
  const { environment, volumes: mounts } = project.services.n1;
  const container = `${containers}/${project.name}-n1`;
  const onHost = (path: string) => {
    const mount = mounts.find(({ target }) => target === path);
    if (mount?.type !== 'volume') return mount?.source ?? path;
    return `${volumes}/${project.volumes[mount.source]!.name}`;
  };
  const { TGCACHE_REQUIREPASS, TGCACHE_RESTORE_FROM: backup } = environment;
  const env = { PATH: process.env.PATH, TGCACHE_REQUIREPASS };
  const stop = () => {
    if (!existsSync(container)) return;
    const script = 'pid=$(cat "$0"); kill $pid; while kill -0 $pid; do sleep 0.05; done; rm "$0"';
    spawnSync('sh', ['-c', script, container]);
  };
  if (verb === 'exec' || verb === 'run') {
    const words = args.slice(args.indexOf('n1') + 1).filter((word) => word !== 'tgcache-node');
    if (verb === 'exec' && !existsSync(container)) throw new Error('n1 is not running');
    exitWith('tgcache-node', words.map(onHost), env);
  } else if (verb === 'down') {
    stop();
    if (args.includes('--volumes')) rmSync(onHost('/data'), { recursive: true });
  } else if (verb === 'up') {
    stop();
    const log = openSync(`${homedir()}/n1.log`, 'a');
    const start = ['start', '--id', 'n1', '--initial-cluster', 'n1=127.0.0.1:17001'];
    if (backup !== undefined) start.push('--set', `restore-from=${onHost(backup)}`);
    const node = spawn('tgcache-node', [...start, '--data-dir', onHost('/data')], {
      env,
      stdio: ['ignore', log, log],
    });
    writeFileSync(container, String(node.pid));
    node.unref();
  } else throw new Error(`docker compose ${verb} is not simulated`);
}

mkdirSync(containers, { recursive: true });
if (args.join(' ') === 'volume ls --quiet') {
  if (existsSync(volumes)) console.log(readdirSync(volumes).join('\n'));
} else if (args[0] === 'ps') {
  const label = (name: string) => new RegExp(`compose.${name}=(\\S+)`).exec(args.join(' '))?.[1];
  const container = `${containers}/${label('project')}-${label('service')}`;
  if (existsSync(container)) console.log(container);
} else if (args.shift() === 'compose') {
  while (args[0] === '--file') files.push(...args.splice(0, 2));
  runCompose(args.shift());
} else throw new Error('this docker command is not simulated');
