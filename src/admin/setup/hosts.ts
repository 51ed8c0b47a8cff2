/** Checks the addresses and names of a cluster's machines. */
import net from 'node:net';
import { isAnyHost, isLoopback, withoutMapping } from '../../net/host-port.js';
import { CommandError } from '../command-error.js';
import { nodesMax } from '../local-cluster/cluster-file.js';

/**
 * Fewer machines can't survive a loss. A single one would also form a new cluster all by itself
 * whenever its disk is replaced.
 */
const hostsMin = 3;

const label = '[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?';
const hostName = new RegExp(`^(?=.{1,253}$)${label}(\\.${label})*\\.?$`);
/** A resolver would read 10.0.1 or 0xa.0.0.1 as an address, but they are most likely typos. */
const endsInNumber = /(^|\.)(\d+|0x[0-9a-f]*)\.?$/;

/** Returns the usual spelling of an IP address or a host name. Throws CommandError. */
export function parseHost(text: string): string {
  const host = text.toLowerCase().replace(/^\[(.*:.*)\]$/, '$1');
  const refuse = (why: string) => new CommandError(`${JSON.stringify(text)} ${why}`, 2);
  if (isAnyHost(host) || /^fe80:|%/.test(host)) {
    throw refuse("isn't an address that other machines can connect to");
  }
  if (net.isIPv6(host)) {
    return withoutMapping(new net.SocketAddress({ address: host, family: 'ipv6' }).address);
  }
  if (net.isIPv4(host) || (hostName.test(host) && !endsInNumber.test(host))) return host;
  throw refuse("isn't an IP address or a host name. List the machines with spaces and no ports");
}

/** Parses all the initial members of a cluster. Throws CommandError. */
export function parseHosts(texts: readonly string[]): string[] {
  const hosts = texts.map(parseHost);
  if (hosts.length < hostsMin || hosts.length > nodesMax) {
    throw new CommandError(
      `list ${hostsMin} to ${nodesMax} machines, so that the cluster survives the loss of one`,
      2,
    );
  }
  const repeated = hosts.find((host, at) => hosts.indexOf(host) < at);
  if (repeated !== undefined) throw new CommandError(`${repeated} is listed twice`, 2);
  const loopback = hosts.find(isLoopback);
  if (loopback !== undefined && !hosts.every(isLoopback)) {
    throw new CommandError(`the other machines can't connect to ${loopback}`, 2);
  }
  return hosts;
}
