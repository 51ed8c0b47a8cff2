/** Waits briefly for a node that setup has started, in order to report the cluster's state. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Nodes } from '../client/nodes.js';
import { isCaughtUp, leaderOf, type NodeStatus } from '../client/status.js';
import { CommandError } from '../command-error.js';
import { memberId } from './identity.js';
import type { Machine } from './machine.js';
import { peerAddress, peerOf } from './node-files.js';
import { isInCluster } from './running-members.js';
import type { Service } from './service.js';

const pollMs = 1000;
/** How many polls a node gets to open its peer port, and then to catch up with a leader. */
const pollsMax = 60;
/** A new cluster can't form while a member is absent, so there is little point in waiting. */
const pollsMaxWithAbsent = 3;
/** How long a founder gets to form its cluster, and a changed password to take effect. */
const pollsToSettle = 8;

export interface FirstStatus {
  readonly nodes: readonly NodeStatus[];
  /** If there is no leader, the initial members whose peer port doesn't answer. */
  readonly absent: readonly string[];
  /** True if all initial members are running and empty, and none of them founds the cluster. */
  readonly lacksFounder: boolean;
}

export interface Watched {
  readonly config: NodeConfig;
  readonly nodes: Nodes;
  readonly hosts: readonly string[];
  /** False if the node was already running, so that there is nothing to wait for. */
  readonly hasStarted: boolean;
}

/** Throws CommandError if the service isn't running. */
export async function awaitFirstStatus(
  { config, hosts, hasStarted, nodes: { addresses, ...login } }: Watched,
  machine: Pick<Machine, 'isPortOpen' | 'statusOf' | 'greet'>,
  service: Pick<Service, 'isActive'>,
): Promise<FirstStatus> {
  const { id, peerListen } = config;
  const areAllIdle = async () =>
    (await machine.greet(config, hosts.map(peerOf))).every(
      (hello) =>
        hello !== null && typeof hello !== 'string' && !isInCluster(hello) && !hello.restores,
    );
  const requireActive = async () => {
    if (await service.isActive()) return;
    throw new CommandError("the node isn't running. To see why, run: journalctl -u tgcache");
  };
  for (let poll = 0; poll < pollsMax && !(await machine.isPortOpen(peerListen)); poll++) {
    await requireActive();
    await sleep(pollMs);
  }
  for (let poll = 1; ; poll++) {
    const open = await Promise.all(hosts.map((host) => machine.isPortOpen(peerAddress(host))));
    const nodes = await machine.statusOf(addresses, login);
    await requireActive();
    const leader = leaderOf(nodes);
    const absent = leader === null ? hosts.filter((_, at) => !open[at]) : [];
    const running = [id, ...hosts.flatMap((_, at) => (open[at] ? [memberId(at)] : []))];
    const isReady = (member: string) =>
      nodes.some((each) => each.node === member && leader !== null && isCaughtUp(each, leader));
    const isLate = !hasStarted || poll >= pollsToSettle;
    const lacksFounder = isLate && leader === null && absent.length === 0 && (await areAllIdle());
    const isRefused = isLate && nodes.some(({ role }) => role === 'refused');
    const isSettled = !hasStarted || running.every(isReady) || isRefused || lacksFounder;
    if (isSettled || poll >= (absent.length > 0 ? pollsMaxWithAbsent : pollsMax)) {
      return { nodes, absent, lacksFounder };
    }
    await sleep(pollMs);
  }
}
