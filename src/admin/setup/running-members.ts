/**
 * Asks the running members whether they would accept a node, before `setup` changes anything. A
 * machine that isn't set up yet doesn't answer, which is fine.
 */
import { newestLevel, oldestPeer } from '../../levels.js';
import { readHostPort } from '../../net/host-port.js';
import { requiresCertificate } from '../../net/tls/causes.js';
import type { PeerHello } from '../../ports.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { readIdentity } from '../../storage/identity-file.js';
import { tlsOf } from '../client/tls-options.js';
import { type Machine, refusal } from './machine.js';
import { peerOf } from './node-files.js';

export interface RunningMember {
  readonly host: string;
  readonly hello: PeerHello;
}

const currentToken =
  "To get the cluster's current token, run 'sudo tgcache-node setup' on one of its machines";

export const isInCluster = ({ clusterId, isFilling }: PeerHello): boolean =>
  clusterId !== null || isFilling === true;

/** Returns the ID of the cluster whose data is in this directory, or null. */
export async function clusterIn(dataDir: string): Promise<string | null> {
  return (await readIdentity(dataDir))?.clusterId ?? null;
}

/** Returns the members that answer. Throws CommandError if the node can't work with one. */
export async function checkMembers(
  machine: Machine,
  config: NodeConfig,
  hosts: readonly string[],
): Promise<RunningMember[]> {
  const greetings = await machine.greet(config, hosts.map(peerOf));
  const ownCluster = await clusterIn(config.dataDir);
  const members: RunningMember[] = [];
  for (const [at, hello] of greetings.entries()) {
    const host = hosts[at]!;
    if (hello === null) continue;
    if (typeof hello === 'string') {
      throw refusal(`the node on ${host} doesn't accept this one (${hello}). ${currentToken}`, 1);
    }
    const problem =
      mismatchWith(hello, config, ownCluster) ?? (await betterProtection(machine, hello, config));
    if (problem !== null) throw refusal(`the node on ${host} ${problem}`, 1);
    members.push({ host, hello });
  }
  return members;
}

function mismatchWith(hello: PeerHello, { dataDir }: NodeConfig, ownCluster: string | null) {
  if (hello.clusterLevel > newestLevel()) return 'needs a newer release of tgcache on this machine';
  if (hello.level < oldestPeer.level) return `must be upgraded to ${oldestPeer.release} first`;
  if (ownCluster === null || hello.clusterId === null || hello.clusterId === ownCluster)
    return null;
  return `belongs to another cluster than the data in ${dataDir}. To join it, delete that data`;
}

async function betterProtection(
  machine: Machine,
  { clientAddress, clientTlsAddress }: PeerHello,
  { clientListen, clientTlsListen, settings }: NodeConfig,
): Promise<string | null> {
  if (clientTlsAddress === undefined) return null;
  const isTlsOnly = clientTlsListen?.port === clientListen.port;
  if (clientTlsListen === null || (clientTlsAddress === clientAddress && !isTlsOnly)) {
    return `uses TLS for its clients, but this one would serve plain text. ${currentToken}`;
  }
  if (settings.get('tls-auth-clients') === 'yes') return null;
  const cacert = settings.get('tls-ca-cert-file');
  const login = { password: '', tls: tlsOf(cacert === '' ? { tls: true } : { cacert }) };
  const nodes = await machine.statusOf([readHostPort(clientTlsAddress)!], login);
  if (!nodes.some((node) => node.refusal?.includes(requiresCertificate))) return null;
  return `requires a client certificate, but this one wouldn't. ${currentToken}`;
}
