/**
 * Chooses the addresses that this node advertises to peers and clients. A wildcard listen address
 * (0.0.0.0 or ::) can't be advertised, so the node uses an IP address from one of its other
 * options, or else one of the machine's addresses.
 */
import net from 'node:net';
import os from 'node:os';
import { formatHostPort, type HostPort, isAnyHost, isLoopback } from '../net/host-port.js';
import type { Note } from './settings.js';

export interface OwnAddresses {
  /** The configured address to advertise, or the listen address. */
  readonly client: HostPort;
  readonly peer: HostPort;
  readonly http: HostPort | null;
  /** The address of this node in --initial-cluster. */
  readonly named: HostPort | null;
  /** The addresses of this machine, except loopback. */
  readonly machine: readonly string[];
}

export interface AdvertisedAddresses {
  readonly clientAdvertise: HostPort;
  readonly peerAdvertise: HostPort;
  readonly httpAdvertise: HostPort | null;
  readonly notes: readonly Note[];
}

/** Returns the addresses at which other machines may reach this one. */
export function machineAddresses(): string[] {
  return Object.values(os.networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ address, internal }) => !internal && !/^(169\.254\.|fe80:)/i.test(address))
    .map(({ address }) => address);
}

export function advertisedAddresses(own: OwnAddresses): AdvertisedAddresses {
  const { client, peer, http, named } = own;
  const notes: Note[] = [];
  const isNamed = isAnyHost(peer.host) && named !== null && !isAnyHost(named.host);
  const advertised = (address: HostPort, who: string) => {
    if (!isAnyHost(address.host)) return address;
    const found = { host: findHost(own, address.host), port: address.port };
    notes.push(noteOf(own, address, found, who));
    return found;
  };
  return {
    clientAdvertise: advertised(client, 'client'),
    peerAdvertise: isNamed ? named : advertised(peer, 'peer'),
    httpAdvertise: http && { ...http, host: findHost(own, http.host) },
    notes,
  };
}

function findHost(own: OwnAddresses, host: string): string {
  if (!isAnyHost(host)) return host;
  // Host names are skipped, because they may be known only to the other nodes.
  // The hosts from this node's other options are the first choice.
  const ownHosts = [own.named, own.peer, own.client].map((address) => address?.host ?? '');
  const isUseful = (each: string) => net.isIP(each) > 0 && !isAnyHost(each) && !isLoopback(each);
  return ownHosts.find(isUseful) ?? reachedAt(own, host)[0] ?? '127.0.0.1';
}

/**
 * Returns the machine's addresses that could be advertised for the wildcard host `listen`. It
 * prefers IPv4, because some clients don't follow a redirect to an IPv6 address.
 */
function reachedAt({ machine }: OwnAddresses, listen: string): readonly string[] {
  const plain = machine.filter((address) => net.isIPv4(address));
  return plain.length > 0 || net.isIPv4(listen) ? plain : machine;
}

function noteOf(own: OwnAddresses, listen: HostPort, found: HostPort, who: string): Note {
  const choice = reachedAt(own, listen.host);
  const said =
    `${who}s are given the address ${formatHostPort(found)}, because they cannot connect to ` +
    `${formatHostPort(listen)}`;
  if (choice.length === 1) return { level: 'info', text: said };
  const why =
    choice.length === 0
      ? 'this machine has only loopback addresses'
      : `this machine has several addresses (${choice.join(', ')})`;
  return { level: 'warn', text: `${said}; ${why}. To choose the address, use --${who}-advertise` };
}
