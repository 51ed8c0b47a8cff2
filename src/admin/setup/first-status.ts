/** Waits briefly for a node that setup has started, in order to report the cluster's state. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostPort } from '../../net/host-port.js';
import type { Nodes } from '../client/nodes.js';
import { isCaughtUp, leaderOf, type NodeStatus } from '../client/status.js';
import { CommandError } from '../command-error.js';
import { memberId } from './identity.js';
import { peerAddress } from './node-files.js';
import type { Service } from './service.js';
import type { Machine } from './setup.js';

const pollMs = 1000;
/** How many polls a node gets to open its peer port, and then to catch up with a leader. */
const pollsMax = 60;
/** A new cluster can't form while a member is absent, so there is little point in waiting. */
const pollsMaxWithAbsent = 3;

export interface FirstStatus {
  readonly nodes: readonly NodeStatus[];
  /** If there is no leader, the initial members whose peer port doesn't answer. */
  readonly absent: readonly string[];
}

export interface Watched {
  readonly id: string;
  readonly peerListen: HostPort;
  readonly nodes: Nodes;
  readonly hosts: readonly string[];
  /** False if the node was already running, so that there is nothing to wait for. */
  readonly hasStarted: boolean;
}

/** Throws CommandError if the service isn't running. */
export async function awaitFirstStatus(
  { id, peerListen, hosts, hasStarted, nodes: { addresses, ...login } }: Watched,
  machine: Pick<Machine, 'isPortOpen' | 'statusOf'>,
  service: Pick<Service, 'isActive'>,
): Promise<FirstStatus> {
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
    const isSettled =
      !hasStarted || running.every(isReady) || nodes.some(({ role }) => role === 'refused');
    if (isSettled || poll >= (absent.length > 0 ? pollsMaxWithAbsent : pollsMax)) {
      return { nodes, absent };
    }
    await sleep(pollMs);
  }
}
