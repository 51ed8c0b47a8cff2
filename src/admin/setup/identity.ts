/** Works out which of a cluster's machines this one is, and where its node should listen. */
import { createHash } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import net from 'node:net';
import { networkInterfaces } from 'node:os';
import { isAnyHost, isLoopback } from '../../net/host-port.js';
import { defaultClientPort } from '../../settings/node-config.js';
import { CommandError } from '../command-error.js';

export interface Network {
  /** This machine's addresses, without loopback. */
  ownAddresses(): readonly string[];
  /** Returns no addresses if the name can't be resolved. */
  resolve(host: string): Promise<readonly string[]>;
  /** Returns the address from which this machine would connect, or null if it has no route. */
  sourceFor(address: string): Promise<string | null>;
}

export const realNetwork: Network = {
  // In a routed network, a machine's stable address is on its loopback interface.
  ownAddresses: () =>
    Object.values(networkInterfaces())
      .flatMap((each) => each ?? [])
      .map(({ address }) => address)
      .filter((address) => !isLoopback(address) && !/^(169\.254\.|fe80:)/i.test(address)),
  async resolve(host) {
    const found = await lookup(host, { all: true }).catch(() => []);
    return found.map(({ address }) => address);
  },
  async sourceFor(address) {
    // Connecting a UDP socket only consults the routing table, and doesn't send anything.
    const socket = createSocket(net.isIPv6(address) ? 'udp6' : 'udp4');
    socket.connect(defaultClientPort, address);
    return once(socket, 'connect')
      .then(
        () => socket.address().address,
        () => null,
      )
      .finally(() => socket.close());
  },
};

export interface Identity {
  readonly id: string;
  /** The name or address by which the other nodes know this machine. */
  readonly host: string;
  readonly listenHost: string;
  /** True if this machine isn't one of the initial members. */
  readonly isSpare: boolean;
}

export interface IdentityRequest {
  readonly hosts: readonly string[];
  /** The operator's choice of this machine's address or name. */
  readonly address?: string | undefined;
  /** A new cluster needs all of its members, and can't have a spare yet. */
  readonly isNewCluster: boolean;
  /** A dry run may describe another machine. */
  readonly dryRun?: boolean | undefined;
}

interface Resolved {
  readonly host: string;
  readonly addresses: readonly string[];
}

export const memberId = (position: number): string => `n${position + 1}`;

/**
 * A spare's ID comes from its address, so two spares never pick the same one, and a reinstalled
 * machine gets its old ID back.
 */
export function spareId(host: string): string {
  const id = `n-${host.replaceAll(':', '-')}`;
  if (id.length <= 64) return id;
  return `${id.slice(0, 55)}-${createHash('sha256').update(host).digest('hex').slice(0, 8)}`;
}

const overlap = (one: Resolved, other: Resolved) =>
  one.host === other.host || one.addresses.some((each) => other.addresses.includes(each));

/** Throws CommandError if it isn't clear which machine this is. */
export async function identify(request: IdentityRequest, network: Network): Promise<Identity> {
  const { hosts, address, isNewCluster, dryRun } = request;
  const resolve = async (host: string) => ({ host, addresses: await network.resolve(host) });
  const members = await Promise.all(hosts.map(resolve));
  if (isNewCluster) checkMembers(members);
  const own = network.ownAddresses();
  const isHere = ({ addresses }: Resolved) => isAmong(addresses, own);
  const ownText = describeOwn(own);

  const chosen = address === undefined ? null : await resolve(address);
  // A node that took another machine's ID would cost that machine its vote.
  if (chosen !== null && !isHere(chosen) && !dryRun) {
    throw new CommandError(`${address} isn't this machine: ${ownText}`, 2);
  }
  const matches = members.filter((each) => (chosen ? overlap(each, chosen) : isHere(each)));
  if (matches.length > 1) {
    const names = matches.map(({ host }) => host).join(' and ');
    throw new CommandError(`${names} all lead to this machine: choose one with --address`, 2);
  }
  const [member] = matches;
  if (member === undefined && isNewCluster) {
    throw new CommandError(
      `${address ?? 'this machine'} isn't among ${hosts.join(', ')} (${ownText}). Run setup on ` +
        'one of them, or add --dry-run and --address to see its files',
      2,
    );
  }

  const others = members.filter((each) => each !== member);
  const self = member ?? chosen ?? (await resolve(await routeTo(others, network)));
  return {
    id: member ? memberId(members.indexOf(member)) : spareId(self.host),
    host: self.host,
    listenHost: isHere(self) ? await listenHostOf(self, others, network) : self.host,
    isSpare: member === undefined,
  };
}

const isAmong = (addresses: readonly string[], own: readonly string[]) =>
  addresses.some((each) => isLoopback(each) || own.includes(each));

const describeOwn = (own: readonly string[]) =>
  `its addresses are ${own.join(', ') || 'all loopback'}`;

/** Returns why a node can't listen on this host here, as on a cloned machine, or null if it can. */
export async function foreignHostProblem(host: string, network: Network): Promise<string | null> {
  const own = network.ownAddresses();
  const addresses = await network.resolve(host);
  // A name that can't be resolved right now may still be this machine's.
  if (isAnyHost(host) || addresses.length === 0 || isAmong(addresses, own)) return null;
  return `${host}, which isn't this machine (${describeOwn(own)})`;
}

function checkMembers(members: readonly Resolved[]): void {
  for (const member of members) {
    const { host, addresses } = member;
    if (addresses.length === 0) throw new CommandError(`the name ${host} can't be resolved`, 2);
    const first = members.find((each) => overlap(each, member))!;
    if (first !== member) {
      throw new CommandError(`${first.host} and ${host} are the same machine`, 2);
    }
  }
}

/**
 * Debian and others map a machine's own name to 127.0.1.1. A node that listened on such a name
 * would be out of the other machines' reach.
 */
async function listenHostOf(
  { host, addresses }: Resolved,
  others: readonly Resolved[],
  network: Network,
): Promise<string> {
  const reachable = addresses.filter((each) => network.ownAddresses().includes(each));
  if (net.isIP(host) > 0 || reachable.length === addresses.length) return host;
  return reachable[0] ?? routeTo(others, network);
}

/** Returns this machine's address on the network that leads to the others. */
async function routeTo(others: readonly Resolved[], network: Network): Promise<string> {
  for (const address of others.flatMap(({ addresses }) => addresses)) {
    const source = await network.sourceFor(address);
    if (source !== null) return source;
  }
  const names = others.map(({ host }) => host).join(', ');
  throw new CommandError(`this machine can't resolve or has no route to any of ${names}`);
}
