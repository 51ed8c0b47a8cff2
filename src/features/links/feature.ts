/**
 * The entry point of the links feature, which copies keys between clusters. It creates the parts
 * that copy from other clusters, and the parts that let other clusters copy from this one.
 */

import { LogWriter } from '../../group/log-writer.js';
import type { LinkStatus } from '../../group/node-reports.js';
import type { Extension } from '../../server/extension.js';
import type { FeatureHost } from '../feature.js';
import type { HttpFeature } from '../http/http-feature.js';
import { ChangeRecorder } from './change-recorder.js';
import { KeyLog } from './key-log.js';
import { LinkChanges } from './link-changes.js';
import { RunningLinks } from './link-clients.js';
import { linkCommands } from './link-commands.js';
import { linkFindings, linkInfo, linkMetrics, linkNotices } from './link-metrics.js';
import { LinkReaders, type ReaderReport } from './link-readers.js';
import { Links } from './links.js';
import { linkRoutes } from './routes.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Takes a log index (see LinkReaders.answer()). */
    'link-readers': { params: number; result: readonly ReaderReport[] };
    /** Asks the leader for the status of its links. */
    'link-statuses': { params: null; result: readonly LinkStatus[] };
  }
}

export interface LinkParts extends Extension {
  readonly links: Links;
  readonly linkClients: RunningLinks;
  readonly linkReaders: LinkReaders;
}

export const links: HttpFeature<LinkParts> = {
  create,
  routes: linkRoutes,
  metrics: ({ parts }) => linkMetrics(parts.linkClients.statuses),
};

const memoryOnly = "can't use the change files for links, so changes are kept in memory only";

function create({ server, machine, logger }: FeatureHost): LinkParts {
  const { group, sharedSettings, report, clock, peerRpc, listeners, table, random } = server;
  const logWriter = new LogWriter(group, clock);
  const linkChanges = new LinkChanges({ group, sharedSettings, logWriter, random });
  const linkClients = new RunningLinks({
    group,
    sharedSettings,
    report,
    clock,
    logger,
    linkChanges,
    loadCredentials: machine.loadCredentials,
    connect: machine.network.connect,
  });
  const keyLog = new KeyLog(machine.changeFiles, (error) =>
    logger.warn({ error: String(error) }, memoryOnly),
  );
  const changeRecorder = new ChangeRecorder({ group, sharedSettings, listeners, clock, keyLog });
  const linkReaders = new LinkReaders({
    group,
    sharedSettings,
    report,
    clock,
    peerRpc,
    keyLog,
    changeRecorder,
    linkChanges,
  });
  const links = new Links({
    group,
    sharedSettings,
    clock,
    peerRpc,
    linkChanges,
    linkClients,
    linkReaders,
  });
  return {
    links,
    linkClients,
    linkReaders,
    subcommands: linkCommands({ group, report, clock, table, links, linkReaders }),
    rpcHandlers: {
      'link-readers': (upTo) => linkReaders.answer(upTo),
      'link-statuses': () => linkClients.statuses,
    },
    info: [{ section: 'Links', fields: () => linkInfo(linkClients.statuses) }],
    findings: () => [...linkClients.statuses.flatMap(linkFindings), ...linkNotices(sharedSettings)],
    checks: [() => changeRecorder.tick()],
    forget: (client) => linkReaders.forget(client),
    openFiles: () => keyLog.open(),
    stop: () => linkClients.stop(),
  };
}
