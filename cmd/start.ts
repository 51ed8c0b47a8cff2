/**
 * Implements `tgcache-node start`, which runs one node in the foreground. SIGTERM, SIGINT and
 * SIGHUP trigger a graceful shutdown with exit code 0, and a second SIGTERM or SIGINT exits
 * immediately. node-faults.ts maps fatal errors to the other exit codes.
 */

import path from 'node:path';
import { type Command, Option } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import { TgError } from '../src/errors.js';
import { type Logger, makeLogger, pinoLevel } from '../src/log.js';
import { formatHostPort, isLoopback } from '../src/net/host-port.js';
import type { RunningNode } from '../src/node/node-host.js';
import { ignoreUserSignals } from '../src/runtime/user-signals.js';
import { tuneForLoading, tuneForServing } from '../src/runtime/v8-flags.js';
import { machineAddresses } from '../src/settings/advertised-addresses.js';
import { refuseExampleSecrets } from '../src/settings/example-secrets.js';
import { type NodeConfig, nodeConfig, nodeOptions } from '../src/settings/node-config.js';
import { guardPeerPort } from '../src/settings/peer-port.js';
import type { Given, Note, Settings } from '../src/settings/settings.js';
import { gatherSettings } from '../src/settings/sources.js';
import { ownBundle } from './bundle.js';
import { processLimits } from './limits.js';
import { commandErrorOf } from './node-faults.js';
import { settingOption, settingsHelp } from './settings-help.js';
import { StopSignals } from './stop-signals.js';

/**
 * Two signals within this time count as one, because a terminal and npm may both forward Ctrl-C.
 */
const sameSignalMs = 50;
/** The shutdown timeout. Draining has its own limits, so only a hung node takes this long. */
const stopMsMax = 30_000;
/** How long a stop request waits for a starting node, so that its data directory can be closed. */
const startMsMax = 5000;

const startNotes = `
Every option and setting can also come from the environment (TGCACHE_DATA_DIR for --data-dir) or
the configuration file. Flags override the environment, which overrides the file.

--id and --data-dir are required. The first time a node starts, it also needs one of these:
  --initial-cluster n1=127.0.0.1:17001   create a single-node cluster on the default ports
  --initial-cluster n1=...,n2=...,n3=... create a cluster; use the same value on every node
  --join HOST:PEERPORT                   join a running cluster
  --join HOST:PEERPORT --spare           join as a spare that can replace a lost member
  --join HOST:PEERPORT --learner         join without a vote, to serve reads in a remote region
Nodes on different machines also need the same TGCACHE_CLUSTER_SECRET, or tls-replication yes.
'tgcache-node cluster start' runs three nodes on this machine without these options.`;

export function addStartCommand(program: Command): void {
  const start = program.command('start').description('run one node in the foreground');
  for (const option of nodeOptions) {
    const value = 'isFlag' in option ? '' : ` <${option.value}>`;
    start.addOption(new Option(`--${option.name}${value}`, option.doc));
  }
  start
    .option('--config <FILE>', 'YAML file with settings and any of the options above')
    .addOption(settingOption('any setting; repeatable'))
    .addHelpText('after', ({ command }) => `${settingsHelp(command)}\n${startNotes}`)
    .action((options: Options) => {
      const config = nodeConfig(gatherOptions(options), machineAddresses());
      refuseExampleSecrets(config.settings);
      return run(guardPeerPort(config), configFileOf(options));
    });
}

type Options = Readonly<Record<string, string | true | readonly string[] | undefined>>;

function camelCase(name: string): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

/**
 * Collects options and settings from flags, the environment and the configuration file, in order of
 * decreasing precedence. If --set repeats a setting, its last value is listed first, and so wins.
 */
export function gatherOptions(options: Options): Given[] {
  const given: Given[] = [];
  for (const { name } of nodeOptions) {
    const value = options[camelCase(name)];
    const text = value === true ? 'yes' : value;
    if (typeof text === 'string') given.push({ name, value: text, from: `--${name}` });
  }
  const { set, config } = options;
  const file = typeof config === 'string' ? config : null;
  return [...given, ...gatherSettings(Array.isArray(set) ? set : [], file)];
}

/** Returns the configuration file's absolute path, which is needed to rewrite the file later. */
function configFileOf({ config }: Options): string | null {
  return typeof config === 'string' ? path.resolve(config) : null;
}

async function run(config: NodeConfig, configFile: string | null): Promise<void> {
  const mapStack = (stack: string) => ownBundle.mapStack(stack);
  const logger = await makeLogger(config.settings.get('loglevel'), config.id, mapStack);
  config.settings.onChange('loglevel', (value) => {
    logger.level = pinoLevel(value);
  });
  ignoreUserSignals((text) => logger.info(text));
  const tell = ({ level, text }: Note) => logger[level](text);
  for (const note of config.notes) tell(note);
  config.settings.onNote(tell);
  warnWhenOpen(config, logger);
  fitClients(config.settings, logger);
  endOnBugs(config, logger);
  try {
    await serve(config, logger, configFile);
  } catch (error) {
    const shown = error instanceof TgError ? commandErrorOf(error, config) : error;
    if (shown instanceof CommandError && shown.exitCode === 3) logger.fatal({ err: error });
    throw shown;
  }
  logger.info('stopped');
}

/** Runs the node until a stop is requested. Rejects with the error if it is unsafe to continue. */
async function serve(config: NodeConfig, logger: Logger, configFile: string | null): Promise<void> {
  tuneForLoading();
  const stop = new StopSignals(sameSignalMs, (why) =>
    logger.info(`${why}: draining, then stopping; send a second signal to stop immediately`),
  );
  stop.onSecond = () => process.exit(0);
  // Also stop on SIGHUP, which arrives when the terminal is closed.
  stop.stopOnHangup();
  // Load the server lazily, so that operator commands start faster. Load it in stages, because an
  // import opens all of its files at once and the open file limit may be low.
  await import('../src/server/server.js');
  const { startNode } = await import('../src/assembly/start-node.js');
  const { processHeap } = await import('../src/runtime/process-heap.js');
  const starting = startNode(config, {
    heap: processHeap(logger),
    logger,
    configFile,
    onShutdownCommand: () => stop.ask('SHUTDOWN'),
  });
  const node = await Promise.race([starting, stop.promise]);
  if (node === undefined) return stopWhileStarting(starting);
  void node.untilLoaded().then(tuneForServing);
  // Log the settings only now, so that they don't bury a start-up error.
  const settings = config.settings.describe();
  if (Object.keys(settings).length > 0) logger.info({ settings }, 'non-default settings');
  const shared = config.settings.describe('shared');
  if (Object.keys(shared).length > 0)
    logger.info({ settings: shared }, 'shared settings, for a new cluster or as edits');
  const fault = await Promise.race([node.failed, stop.promise]);
  // A node that was removed from the cluster can still answer its pending requests, so it stops
  // gracefully too. After any other error, the node isn't drained.
  if (fault === undefined || fault.code === 'REMOVED') await stopInTime(node);
  if (fault !== undefined) throw fault;
}

/**
 * Warns if the client port listens beyond loopback without authentication. A required TLS
 * certificate counts as authentication.
 */
function warnWhenOpen({ settings, clientListen, clientTlsListen }: NodeConfig, log: Logger): void {
  const isTlsOnly = clientTlsListen?.port === clientListen.port;
  const isCertified = isTlsOnly && settings.get('tls-auth-clients') === 'yes';
  if (isLoopback(clientListen.host) || isCertified || settings.get('requirepass') !== '') return;
  const what =
    settings.get('protected-mode') === 'yes'
      ? 'refuses clients from other machines until the default user has a password'
      : 'is open to other machines without a password';
  log.warn(`${formatHostPort(clientListen)} ${what}`);
}

/**
 * Reduces maxclients to the limit of open files, like adjustOpenFilesLimit in Redis. Node.js has
 * already raised that limit as far as possible.
 */
function fitClients(settings: Settings, log: Logger): void {
  const files = openFilesMax();
  const most = Math.max(1, files - processLimits.filesKeptFromClients);
  const wanted = settings.get('maxclients');
  if (!settings.hold('maxclients', most)) return;
  log.warn(
    `maxclients is ${most} instead of ${wanted}, because this process can only open ` +
      `${files} files (ulimit -n) and needs ${processLimits.filesKeptFromClients} of them ` +
      'itself',
  );
}

function openFilesMax(): number {
  const report = process.report.getReport() as unknown as {
    readonly userLimits?: { readonly open_files: { readonly soft: number | 'unlimited' } };
  };
  const soft = report.userLimits?.open_files.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}

/** After an uncaught error the state of the node is unknown, so the process must end. */
function endOnBugs(config: NodeConfig, logger: Logger): void {
  process.on('uncaughtException', (error) => {
    logger.fatal({ err: error }, 'uncaught error');
    const fault = error instanceof TgError ? error : new TgError('INVARIANT', error.message);
    process.stderr.write(`tgcache-node: ${commandErrorOf(fault, config).message}\n`);
    process.exit(3);
  });
}

async function stopWhileStarting(starting: Promise<RunningNode>): Promise<void> {
  const node = await Promise.race([starting, afterMs(startMsMax)]);
  if (node !== undefined) await stopInTime(node);
}

async function stopInTime(node: RunningNode): Promise<void> {
  const late = new CommandError(
    `could not stop in ${stopMsMax / 1000} s; the process was terminated`,
  );
  const outcome = await Promise.race([node.stop().then(() => null), afterMs(stopMsMax)]);
  if (outcome === undefined) throw late;
}

function afterMs(delayMs: number): Promise<undefined> {
  return new Promise((resolve) => {
    setTimeout(() => resolve(undefined), delayMs).unref();
  });
}
