/**
 * Creates the parts that serve the clients of a node, each after the parts that it uses. Every part
 * names what it uses in an interface in its own file.
 */

import { Backups } from '../features/backups/backups.js';
import { ChangeFeed } from '../features/changes/change-feed.js';
import { FeedReaders } from '../features/changes/feed-readers.js';
import { ClientRates } from '../features/inspection/busiest-clients.js';
import { ChangeTimes } from '../features/inspection/change-times.js';
import { Jobs } from '../features/inspection/jobs/jobs.js';
import { KeyHistory } from '../features/inspection/key-history/key-history.js';
import { SenderExchange } from '../features/inspection/key-history/sender-exchange.js';
import { KeyScanScheduler } from '../features/inspection/key-scans/key-scans.js';
import { KeyUses } from '../features/inspection/key-uses.js';
import { MetricHistory } from '../features/inspection/metric-history.js';
import { EvictedJobs } from '../features/inspection/queues/evicted-jobs.js';
import { QueueWatch } from '../features/inspection/queues/queue-watch.js';
import { ChangeRecorder } from '../features/links/change-recorder.js';
import { KeyLog } from '../features/links/key-log.js';
import { LinkChanges } from '../features/links/link-changes.js';
import { LinkReaders } from '../features/links/link-readers.js';
import type { LinkClients } from '../features/links/link-status.js';
import { Links } from '../features/links/links.js';
import { KeyWaits } from '../features/waiting/key-waits.js';
import { WaitedKeys } from '../features/waiting/waited-keys.js';
import { WaitingClients } from '../features/waiting/waiting-clients.js';
import type { ClusterSubscribers, PublishedMessage } from '../group/cluster-subscribers.js';
import type { Group, GroupReport, SharedSettings } from '../group/group.js';
import { LogWriter } from '../group/log-writer.js';
import type { Membership, OtherNodes } from '../group/membership.js';
import type { CertificateFacts, DiskSpace } from '../group/node-reports.js';
import type { Chance, ChangeFiles, Clock } from '../ports.js';
import type { SettingsAccess } from '../settings/settings-access.js';
import { keyspaceSpecs } from '../statemachine/keyspace-commands.js';
import { Acl } from './acl/acl.js';
import type { Client } from './clients/client.js';
import { ClientPause } from './clients/client-pause.js';
import { ClientScheduler } from './clients/client-scheduler.js';
import { type ClientListener, Connections } from './clients/connections.js';
import { describeClient } from './clients/describe-client.js';
import { Maintenance } from './clients/maintenance.js';
import { Senders } from './clients/senders.js';
import { StreamedReplies } from './clients/streamed-replies.js';
import { ClusterMap } from './cluster-map.js';
import { CommandTable } from './command-table.js';
import { localCommands } from './commands/local-commands.js';
import { Dispatcher } from './dispatcher.js';
import { Faults } from './faults.js';
import { LiveSettings } from './live-settings.js';
import { LatencyEvents } from './metrics/latency-events.js';
import { MachineUsage } from './metrics/machine-usage.js';
import { ResponseTimes } from './metrics/response-times.js';
import { SlowLog } from './metrics/slow-log.js';
import { ServerStats } from './metrics/stats.js';
import { UsageMeter } from './metrics/usage.js';
import { PeriodicChecks } from './periodic-checks.js';
import { KeyEvents } from './pushes/key-events.js';
import { KeyListeners } from './pushes/key-listeners.js';
import { Monitors } from './pushes/monitors.js';
import { PubSub } from './pushes/pubsub.js';
import { ServerScriptHost } from './pushes/server-script-host.js';
import { announceLeaders } from './pushes/switch-master.js';
import { Tracking } from './pushes/tracking.js';
import { shutDown } from './shutdown.js';

/** What a node passes to the server. */
export interface ServerOptions {
  readonly nodeId: string;
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly membership: Membership;
  readonly settings: SettingsAccess;
  readonly clock: Clock;
  readonly chance: Chance;
  /** Returns the space on the disk with the data of the node. */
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
  /** Sends a published message to the other nodes. The message may be lost. */
  readonly broadcast: (message: PublishedMessage) => void;
  readonly others: OtherNodes;
  readonly clusterListeners: ClusterSubscribers;
  /** Returns the certificates that the node uses. If absent, it uses none. */
  readonly certificates?: () => readonly CertificateFacts[];
  /** Returns the age of the newest backup that this node has written, or null if it writes none. */
  readonly ownBackupAgeMs?: () => number | null;
  /** The links that bring keys from other clusters. */
  readonly linkClients: LinkClients;
  /** Files for the changes that other clusters copy; null to keep them in memory only. */
  readonly changeFiles: ChangeFiles | null;
  /** Called once if these files cannot be used. */
  readonly onChangeFilesError: (error: unknown) => void;
  /** Called at most every few minutes while keys are evicted that may be jobs. */
  readonly onJobsEvicted: (keys: number) => void;
  /** Called with an exception that has ended the work `what`, but not the node (faults.ts). */
  readonly onFault: (what: string, error: unknown) => void;
  /** Writes a log message of a script, with the level given to redis.log(). */
  readonly onScriptLog: (level: number, text: string) => void;
}

/** All parts of the server, and how to start and stop it. See "Adding a part" in README.md. */
export interface Server extends ReturnType<typeof createServer> {}

export function createServer(options: ServerOptions) {
  const basics = createBasics(options);
  const metrics = createMetrics(basics);
  const pushes = createPushes({ ...basics, ...metrics });
  const links = createLinks({ ...basics, ...pushes });
  const routing = createRouting({ ...basics, ...pushes });
  const commands = createCommands({ ...basics, ...metrics, ...pushes, ...links, ...routing });
  const parts = { ...basics, ...metrics, ...pushes, ...links, ...routing, ...commands };
  const { group, clientScheduler, acl, pubsub } = parts;
  group.meter = parts.usage;
  group.hostScripts(new ServerScriptHost(parts, parts.onScriptLog));
  group.onChange(() => clientScheduler.wakeSoon());
  announceLeaders(group, pubsub);
  const connections = new Connections({
    ...parts,
    states: [
      ...[clientScheduler, acl.confirmations, parts.maintenance],
      ...[pubsub, parts.monitors, parts.tracking, parts.feedReaders, parts.backups],
      ...[parts.linkReaders, parts.waitingClients],
    ],
  });
  return {
    ...parts,
    connections,
    /** Resolves when clients can connect to all listeners. */
    async start(listeners: readonly ClientListener[]): Promise<void> {
      await parts.keyLog.open();
      await connections.open(listeners);
      parts.checks.start([...checksOf(parts), () => connections.check()]);
    },
    /** Waits at most `drainMs` for the replies to pending commands (shutdown.ts). */
    stop: (drainMs: number): Promise<void> => shutDown({ ...parts, connections }, drainMs),
  };
}

type Basics = ReturnType<typeof createBasics>;

function createBasics(options: ServerOptions) {
  const { clock, settings } = options;
  const clients = new Map<number, Client>();
  return {
    certificates: () => [],
    ownBackupAgeMs: () => null,
    ...options,
    /** The clients of this node, by id. */
    clients,
    live: new LiveSettings(settings),
    faults: new Faults(options),
    clientScheduler: new ClientScheduler(clock),
    senders: new Senders(options.nodeId, options.chance),
    /**
     * Shared by the clients of all listeners, so that together they stay within the time budget of
     * an event loop iteration.
     */
    streamedReplies: new StreamedReplies(clock),
    checks: new PeriodicChecks(clock, clients),
    backups: new Backups(options),
    /**
     * The address and ports on which this node listens for Redis clients. RespListener sets them. A
     * port that does not exist is 0.
     */
    listensAt: { host: '', port: 0, tlsPort: 0 },
  };
}

function createMetrics(basics: Basics) {
  const stats = new ServerStats(basics.clock);
  const slowLog = new SlowLog(basics.live);
  const latency = new LatencyEvents();
  const answerTimes = new ResponseTimes(basics.clock);
  const keyUses = new KeyUses(basics.clock, () => basics.chance.below(2 ** 32) / 2 ** 32);
  const usage = new UsageMeter({ ...basics, stats, slowLog, latency, keyUses });
  return {
    ...{ stats, slowLog, latency, answerTimes, keyUses, usage },
    machineUsage: new MachineUsage(basics.readDisk),
    metricHistory: new MetricHistory({ ...basics, stats, answerTimes, usage }),
    /** Converts the version of a key to the time of its last change. */
    changeTimes: new ChangeTimes(basics),
    clientRates: new ClientRates(basics),
    evictedJobs: new EvictedJobs(basics),
  };
}

/** What sends messages to clients without a request. */
function createPushes(basics: Basics & ReturnType<typeof createMetrics>) {
  const { group, clock, live, broadcast, clusterListeners } = basics;
  const pubsub = new PubSub(broadcast, clusterListeners);
  const listeners = new KeyListeners(group);
  const keyEvents = new KeyEvents({ pubsub, clock, live, listeners });
  keyEvents.follow();
  live.onRefresh(() => keyEvents.follow());
  const waitedKeys = new WaitedKeys({ group, clock });
  const waitingClients = new WaitingClients({ ...basics, listeners, waitedKeys });
  const keyHistory = new KeyHistory({ ...basics, listeners, waitingClients });
  return {
    ...{ pubsub, listeners, keyHistory },
    senderExchange: new SenderExchange({ ...basics, keyHistory }),
    tracking: new Tracking({ ...basics, listeners }),
    monitors: new Monitors(clock),
    feedReaders: new FeedReaders(clock),
    queueWatch: new QueueWatch({ ...basics, listeners }),
    keyWaits: new KeyWaits({ clock, listeners, group }),
    ...{ waitedKeys, waitingClients },
  };
}

/** Links between clusters: what others copy from this one, and how links are changed. */
function createLinks(basics: Basics & { readonly listeners: KeyListeners }) {
  const { group, clock, changeFiles, onChangeFilesError } = basics;
  const keyLog = new KeyLog(changeFiles, onChangeFilesError);
  const changeRecorder = new ChangeRecorder({ ...basics, keyLog });
  const linkChanges = new LinkChanges({ ...basics, logWriter: new LogWriter(group, clock) });
  const parts = { ...basics, keyLog, changeRecorder, linkChanges };
  const linkReaders = new LinkReaders(parts);
  const links = new Links({ ...parts, linkReaders });
  return { keyLog, changeRecorder, linkReaders, links };
}

/** What decides when commands wait, and which clients go to another node. */
function createRouting(parts: Basics & { readonly tracking: Tracking }) {
  const { clock, clientScheduler, report, group, live } = parts;
  return {
    pause: new ClientPause(clock, clientScheduler, report),
    maintenance: new Maintenance(parts),
    clusterMap: new ClusterMap(group, live),
  };
}

type EarlyParts = Basics &
  ReturnType<typeof createMetrics> &
  ReturnType<typeof createPushes> &
  ReturnType<typeof createLinks> &
  ReturnType<typeof createRouting>;

/**
 * Commands use the parts that need the table of commands, so they access these only when they run:
 * access before that fails at the start of the node.
 */
function createCommands(early: EarlyParts) {
  const table: CommandTable = new CommandTable([
    // XREAD also reads changes to keys, which are no part of the keyspace (commands/streams.ts).
    ...keyspaceSpecs.filter(({ name }) => name !== 'xread'),
    ...localCommands({
      ...early,
      get table() {
        return table;
      },
      get acl(): Acl {
        return acl;
      },
      get changes(): ChangeFeed {
        return changes;
      },
      get dispatcher(): Dispatcher {
        return dispatcher;
      },
    }),
  ]);
  const describe = (client: Client) => describeClient(client, early.tracking, early.clock.wallMs());
  const acl = new Acl({ ...early, table, describe });
  const changes = new ChangeFeed({ ...early, table, acl });
  const dispatcher = new Dispatcher({ ...early, table, acl });
  const keyScans = new KeyScanScheduler({ ...early, table });
  const jobs = new Jobs({ ...early, table, keyScans });
  return { table, acl, changes, dispatcher, keyScans, jobs };
}

/** The periodic checks, in their order. An exception in a guarded one does not end the node. */
function checksOf(parts: EarlyParts & ReturnType<typeof createCommands>): readonly (() => void)[] {
  const { clock, live, stats, report, changeTimes, metricHistory, clientScheduler } = parts;
  const { acl, machineUsage, maintenance, tracking, changes, keyUses, faults } = parts;
  return [
    () => live.refresh(),
    faults.guarded('sampling the statistics', () => {
      const { usedBytes, unfreedBytes, untouchedBytes } = report.keyspaceInfo();
      stats.sample(clock.monotonicMs(), usedBytes + unfreedBytes, untouchedBytes);
    }),
    faults.guarded('measuring the machine', () => machineUsage.sample(clock.monotonicMs())),
    faults.guarded('recording the times of changes', () => changeTimes.sample()),
    faults.guarded('recording the history of metrics', () => metricHistory.sample()),
    faults.guarded('looking for evicted jobs', () => parts.evictedJobs.tick()),
    faults.guarded('counting the uses of keys', () => keyUses.tick()),
    () => clientScheduler.wakeParked(),
    () => void acl.confirmations.confirmWaiting(),
    () => maintenance.tick(),
    () => tracking.tick(),
    () => parts.waitingClients.tick(),
    faults.guarded('looking for queues', () => parts.queueWatch.tick()),
    () => changes.tick(),
    () => parts.changeRecorder.tick(),
    faults.guarded('asking who has changed keys', () => parts.senderExchange.tick()),
    () => parts.backups.tick(),
  ];
}
