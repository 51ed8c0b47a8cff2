/**
 * Assembles the parts that serve a node's clients, in dependency order. Each part declares its
 * dependencies in an interface in its own file.
 */

import type { ClusterSubscribers, MessageBroadcast } from '../group/cluster-subscribers.js';
import type { Group } from '../group/group.js';
import type { GroupReport } from '../group/group-report.js';
import type { UncertainWrites } from '../group/leadership-history.js';
import type { Membership } from '../group/membership.js';
import type { CertificateFacts, DiskSpace } from '../group/node-reports.js';
import type { PeerRpc } from '../group/peer-rpc.js';
import type { SharedSettings } from '../group/shared-settings.js';
import type { Clock, Random } from '../ports.js';
import type { SettingsAccess } from '../settings/settings-access.js';
import { keyspaceSpecs } from '../statemachine/api/commands.js';
import { Acl } from './acl/acl.js';
import { SecurityLog } from './acl/security-log.js';
import { ActiveClients } from './clients/active-clients.js';
import type { Client } from './clients/client.js';
import { ClientPause } from './clients/client-pause.js';
import { ClientScheduler } from './clients/client-scheduler.js';
import { type ClientListener, Connections } from './clients/connections.js';
import { DeferredListeners } from './clients/deferred-listeners.js';
import { Deliveries } from './clients/deliveries.js';
import { describeClient } from './clients/describe-client.js';
import { LargeWrites } from './clients/large-writes.js';
import { Maintenance } from './clients/maintenance.js';
import { ClientsBudget } from './clients/memory/budget.js';
import { whenApplied } from './clients/memory/leader-backlog.js';
import { Redirects } from './clients/redirects.js';
import { Senders } from './clients/senders.js';
import { StreamedReplies } from './clients/streamed-replies.js';
import { ClusterMap } from './cluster-map.js';
import { ClusterRpc } from './cluster-rpc.js';
import { CommandTable } from './command-table.js';
import { withVariants } from './command-variants.js';
import { localCommands } from './commands/local-commands.js';
import { Diagnosis } from './diagnosis/diagnosis.js';
import { Dispatcher } from './dispatcher.js';
import { EditedSettings } from './edited-settings.js';
import type { Extension } from './extension.js';
import { Extensions } from './extensions.js';
import { Faults } from './faults.js';
import { LiveSettings } from './live-settings.js';
import { LatencyEvents } from './metrics/latency-events.js';
import { MachineUsage } from './metrics/machine-usage.js';
import { ResponseTimes } from './metrics/response-times.js';
import { SlowLog } from './metrics/slow-log.js';
import { ServerStats } from './metrics/stats.js';
import { UsageMeter } from './metrics/usage.js';
import { PeriodicChecks } from './periodic-checks.js';
import { HeldPublishers } from './pushes/held-publishers.js';
import { HeldSubscribers } from './pushes/held-subscribers.js';
import { KeyEvents } from './pushes/key-events.js';
import { KeyListeners } from './pushes/key-listeners.js';
import { MissingWatches } from './pushes/missing-watches.js';
import { Monitors } from './pushes/monitors.js';
import { PeerMessages } from './pushes/peer-messages.js';
import { PubSub } from './pushes/pubsub.js';
import { ServerScriptHost } from './pushes/server-script-host.js';
import { announceLeaders } from './pushes/switch-master.js';
import { Tracking } from './pushes/tracking.js';
import { ShownRole } from './shown-role.js';
import { shutDown } from './shutdown.js';
import { countReplicas } from './stored-writes.js';

/** What a node passes to the server. */
export interface ServerOptions {
  readonly nodeId: string;
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly membership: Membership;
  readonly settings: SettingsAccess;
  readonly isJustUpgraded: boolean;
  readonly clock: Clock;
  readonly random: Random;
  /** Measures the space on the disk that holds the node's data. Null means that it is unknown. */
  readonly readDisk: () => Promise<DiskSpace | null>;
  /** Called when a client has sent SHUTDOWN. */
  readonly onShutdown: () => void;
  /**
   * Absolute path of the configuration file that the node was started with; null if there was none.
   */
  readonly configFile: string | null;
  /**
   * Writes the settings that were changed at runtime to the configuration file. Returns an error
   * text, or null.
   */
  readonly rewriteConfig: () => string | null;
  readonly broadcast: MessageBroadcast;
  readonly peerRpc: PeerRpc;
  /** Counts the Pub/Sub subscribers on the other nodes. */
  readonly clusterListeners: ClusterSubscribers;
  readonly certificates: () => readonly CertificateFacts[];
  /** Returns the CPU time of the I/O processes, or null if the node has none. */
  readonly ioCpuUsage: () => NodeJS.CpuUsage | null;
  readonly onFault: (what: string, error: unknown) => void;
  /** Writes a warning for the operator to the log. */
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
  /** Records an operator's action in the node's log. */
  readonly onNotice: (fields: object, text: string) => void;
  /** Writes a line of the security log. */
  readonly onSecurityEvent: (fields: object, text: string) => void;
  /** Writes a log message of a script, with the level given to redis.log(). */
  readonly onScriptLog: (level: number, text: string) => void;
}

/** The server's parts. Each extension declares the ones that it uses. */
export interface Server extends ServerOptions, ReturnType<typeof createParts> {
  /** Fills the command table. Call it once before start(), even if there are no extensions. */
  extend(extensions: readonly Extension[]): void;
  /**
   * Resolves when clients can connect to these listeners and to those of the extensions. The
   * setting `listen-when-ready` keeps `listeners` closed until the node is ready to serve. This
   * then doesn't wait for them, and a failure to open one is reported to `onLateError`.
   */
  start(listeners: readonly ClientListener[], onLateError: (error: Error) => void): Promise<void>;
  /** Waits at most `drainMs` for the replies to pending commands (shutdown.ts). */
  stop(drainMs: number): Promise<void>;
}

export function createServer(options: ServerOptions): Server {
  const server: Server = {
    ...options,
    ...createParts(options),
    extend: (extensions) => extend(server, extensions),
    start: (listeners, onLateError) => start(server, listeners, onLateError),
    async stop(drainMs) {
      const stopped = server.extensions.all.map((extension) => extension.stop?.());
      await Promise.all([...stopped, shutDown(server, drainMs)]);
    },
  };
  const { group, pubsub, clientScheduler } = server;
  group.hooks.meter = server.usage;
  group.hooks.hostScripts(new ServerScriptHost(server, options.onScriptLog));
  group.onChange(() => clientScheduler.wakeSoon());
  announceLeaders(group, pubsub, server.live);
  server.clusterRpc.register({
    'lost-writes': () => uncertainWrites(server),
    'replicas-with': (index) => countReplicas(group, index),
    'when-applied': (index) => whenApplied(group, index),
    'undelivered-messages': (sender) => server.peerMessages.bytesFrom(sender),
  });
  return server;
}

function extend(server: Server, extensions: readonly Extension[]): void {
  server.extensions.set(extensions);
  const variants = extensions.flatMap(({ variants = [] }) => variants);
  server.table.fill([
    ...keyspaceSpecs.map((spec) => withVariants(spec, variants)),
    ...localCommands(server),
    ...extensions.flatMap(({ commands = [] }) => commands),
  ]);
  server.acl.commandsAdded();
  server.dispatcher.commandsAdded();
  for (const { rpcHandlers = {} } of extensions) server.clusterRpc.register(rpcHandlers);
}

async function start(
  server: Server,
  respListeners: readonly ClientListener[],
  onLateError: (error: Error) => void,
): Promise<void> {
  const { extensions, connections } = server;
  for (const extension of extensions.all) extension.start?.();
  const others = extensions.all.flatMap(({ listeners = [] }) => listeners);
  connections.listeners = [...respListeners, ...others];
  const isDeferred = server.settings.redisValue('listen-when-ready') === 'yes';
  if (isDeferred) server.deferredListeners.openWhenReady(respListeners, onLateError);
  await Promise.all((isDeferred ? others : connections.listeners).map((each) => each.open()));
  server.checks.start([
    ...ownChecks(server),
    ...extensions.all.flatMap(({ checks = [] }) => checks),
    () => connections.check(),
  ]);
}

/** Returns the periodic checks in order. An exception in a guarded one doesn't stop the node. */
function ownChecks(server: Server): readonly (() => void)[] {
  const { clock, live, stats, report, clientScheduler } = server;
  const { acl, machineUsage, maintenance, tracking, faults } = server;
  return [
    () => live.refresh(),
    faults.guarded('sampling the statistics', () => {
      const { usedBytes, unfreedBytes, untouchedBytes } = report.keyspaceInfo();
      const used = usedBytes + unfreedBytes + server.extensions.usedBytes;
      stats.sample(clock.monotonicMs(), used, untouchedBytes);
    }),
    faults.guarded('measuring the machine', () => machineUsage.sample(clock.monotonicMs())),
    server.editedSettings.check,
    faults.guarded('checking this node', () => server.diagnosis.log()),
    () => server.budget.check(),
    () => clientScheduler.wakeParked(),
    () => server.publishers.wakeSoon(),
    () => server.streamedReplies.memory.check(clock.monotonicMs()),
    () => void acl.confirmations.confirmWaiting(),
    () => maintenance.tick(),
    () => tracking.tick(),
    () => server.securityLog.tick(),
  ];
}

/**
 * Returns the writes whose outcome this node couldn't tell its clients. It waits for the next event
 * loop iteration, because a leader that has just lost leadership first reports that to its clients.
 */
async function uncertainWrites({ report, clock }: Server): Promise<UncertainWrites> {
  await new Promise<void>((resolve) => clock.nextIteration(resolve));
  return report.uncertainWrites();
}

function createParts(options: ServerOptions) {
  const { nodeId, group, sharedSettings, report, clock, random } = options;
  const basics = createBasics(options);
  const { clients, live, table, extensions, faults, clientScheduler, senders, checks } = basics;
  const metrics = createMetrics(options, basics);
  const { stats, usage, budget } = metrics;
  const pushes = createPushes(options, basics, budget);
  const { pubsub, publishers, subscribers, monitors, tracking } = pushes;
  const pause = new ClientPause(clock, clientScheduler, report);
  const largeWrites = new LargeWrites(clock);
  const maintenance = new Maintenance({ group, clock, clients, tracking, live });
  const redirects = new Redirects({ group, clock, live, maintenance });
  const describe = (client: Client) => describeClient(client, tracking, clock.wallMs());
  const acl = new Acl({
    nodeId,
    group,
    sharedSettings,
    report,
    clock,
    random,
    live,
    clients,
    table,
    describe,
    securityLog: basics.securityLog,
    unsubscribe: (client: Client) => pubsub.forget(client),
  });
  const dispatcher = new Dispatcher({
    nodeId,
    group,
    clock,
    live,
    table,
    extensions,
    acl,
    publishers,
    subscribers,
    largeWrites,
    usage,
    monitors,
    pause,
    maintenance,
    redirects,
    clientScheduler,
    faults,
  });
  const connections = new Connections({
    onWarning: options.onWarning,
    group,
    clock,
    live,
    clients,
    acl,
    dispatcher,
    clientScheduler,
    redirects,
    budget,
    stats,
    senders,
    faults,
    checks,
    extensions,
    usage,
    answerTimes: metrics.answerTimes,
    deliveries: basics.deliveries,
    publishers,
    subscribers,
    largeWrites,
    activeClients: basics.activeClients,
    states: [
      basics.activeClients,
      clientScheduler,
      acl.confirmations,
      maintenance,
      pubsub,
      publishers,
      subscribers,
      largeWrites,
      monitors,
      tracking,
      pushes.missingWatches,
      extensions,
    ],
  });
  const editedSettings = new EditedSettings({ ...options, ...basics, acl });
  const diagnosis = new Diagnosis({ ...options, ...basics, ...metrics, acl, editedSettings });
  const commandPath = { pause, maintenance, acl, dispatcher, connections };
  return { ...basics, ...metrics, ...pushes, ...commandPath, editedSettings, diagnosis };
}

type Basics = ReturnType<typeof createBasics>;

function createBasics(options: ServerOptions) {
  const { nodeId, group, sharedSettings, clock, random, settings, peerRpc, onFault } = options;
  const clients = new Map<number, Client>();
  const live = new LiveSettings(settings, sharedSettings, options.report.memory);
  const extensions = new Extensions();
  const clusterRpc = new ClusterRpc(nodeId, peerRpc);
  return {
    /** The clients of this node, by id. */
    clients,
    activeClients: new ActiveClients(),
    live,
    table: new CommandTable(),
    extensions,
    clusterRpc,
    shownRole: new ShownRole({ group, clock, live, clusterRpc }),
    securityLog: new SecurityLog(clock, options.onSecurityEvent),
    faults: new Faults({ clock, onFault }),
    clientScheduler: new ClientScheduler(clock),
    deliveries: new Deliveries(clock),
    senders: new Senders(nodeId, random),
    /**
     * Shared by the clients of all listeners, so that together they stay within the time budget of
     * an event loop iteration.
     */
    streamedReplies: new StreamedReplies(clock),
    checks: new PeriodicChecks(clock, clients),
    deferredListeners: new DeferredListeners(options),
    clusterMap: new ClusterMap(group, live, extensions),
    logRewrite: { isRunning: false, savesNext: false },
    /**
     * The address and ports on which this node listens for Redis clients. RespListener sets them. A
     * port that does not exist is 0.
     */
    listensAt: { host: '', port: 0, tlsPort: 0 },
  };
}

/** Creates the parts that measure clients and their commands. */
function createMetrics(options: ServerOptions, { live, clients, activeClients, table }: Basics) {
  const { group, peerRpc, report, clock, readDisk, onWarning } = options;
  const stats = new ServerStats(clock);
  const machineUsage = new MachineUsage(readDisk, onWarning);
  const slowLog = new SlowLog(live);
  const latency = new LatencyEvents();
  const budget = new ClientsBudget({
    clock,
    group,
    peerRpc,
    report,
    clients,
    activeClients,
    live,
    stats,
    onWarning,
  });
  live.onRefresh(() => budget.divide());
  return {
    stats,
    budget,
    slowLog,
    latency,
    usage: new UsageMeter({ group, clock, live, stats, slowLog, latency, table }),
    answerTimes: new ResponseTimes(clock),
    machineUsage,
  };
}

/** Creates the parts that send unsolicited messages to clients. */
function createPushes(
  options: ServerOptions,
  { live, clients, deliveries }: Basics,
  budget: ClientsBudget,
) {
  const { group, clock, broadcast, clusterListeners } = options;
  const pubsub = new PubSub(broadcast, clusterListeners, deliveries);
  const publishers = new HeldPublishers({ clock, broadcast, deliveries, budget, pubsub });
  broadcast.onRelief(() => publishers.wakeSoon());
  deliveries.onProgress = () => publishers.wakeSoon();
  const listeners = new KeyListeners(group);
  const peerMessages = new PeerMessages({ clock, pubsub });
  const subscribers = new HeldSubscribers(peerMessages);
  peerMessages.onProgress = () => subscribers.wake();
  const keyEvents = new KeyEvents({ pubsub, peerMessages, clock, live, listeners });
  keyEvents.follow();
  live.onRefresh(() => keyEvents.follow());
  return {
    pubsub,
    publishers,
    subscribers,
    peerMessages,
    /** Tells parts about the changes to keys that are applied here. */
    listeners,
    tracking: new Tracking({ group, clock, live, clients, listeners }),
    missingWatches: new MissingWatches(group, listeners),
    monitors: new Monitors(clock),
  };
}
