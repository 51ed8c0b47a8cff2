/**
 * Builds one node's configuration from the defaults and the values that sources.ts collects. The
 * result is a frozen object. Unknown names and invalid values are refused with one line that names
 * their source (TgError BAD_CONFIG, exit code 2).
 */

import path from 'node:path';
import { TgError } from '../errors.js';
import {
  formatHostPort,
  type HostPort,
  hostPortProblem,
  isAnyHost,
  readHostPort,
} from '../net/host-port.js';
import { advertisedAddresses } from './advertised-addresses.js';
import { badConfig, type Given, type Note, Settings } from './settings.js';

export interface InitialMember {
  readonly id: string;
  /** HOST:PORT of the peer port. */
  readonly peerAddress: string;
}

export interface NodeConfig {
  readonly id: string;
  /** An absolute path. */
  readonly dataDir: string;
  readonly clientListen: HostPort;
  /**
   * The address for TLS clients, or null. If it equals `clientListen`, there is no plaintext port.
   */
  readonly clientTlsListen: HostPort | null;
  readonly peerListen: HostPort;
  /** The configured peer address, if `peerListen` was moved to loopback (peer-port.ts). */
  readonly withheldPeerListen?: HostPort;
  /** Null if HTTP is off. */
  readonly httpListen: HostPort | null;
  /** Whether the HTTP address was configured. If it was, the node must not start without HTTP. */
  readonly httpIsAsked: boolean;
  /**
   * The addresses that are advertised to clients and other nodes. Each defaults to its listen
   * address, but is never 0.0.0.0 or ::.
   */
  readonly clientAdvertise: HostPort;
  /** The address for clients with TLS, or null if the node has no port for them. */
  readonly clientTlsAdvertise: HostPort | null;
  readonly peerAdvertise: HostPort;
  readonly httpAdvertise: HostPort | null;
  /** The members of a new cluster, including this node. Empty if the node does not form one. */
  readonly initialCluster: readonly InitialMember[];
  /** HOST:PEERPORT of members of a running cluster. */
  readonly join: readonly string[];
  /** Whether the node joins as a spare, which replaces a lost member. */
  readonly isSpare: boolean;
  /** Whether the node joins as a learner, which gets no vote until an operator promotes it. */
  readonly isLearner: boolean;
  /** Whether the node needs a permit from `setup` to found a cluster. */
  readonly isFromSetup: boolean;
  readonly zone: string | null;
  /** "LAT,LON" in degrees. */
  readonly location: string | null;
  readonly settings: Settings;
  /** Messages for the operator about these options. `settings` has its own messages. */
  readonly notes: readonly Note[];
}

/**
 * The options of `tgcache-node start` that aren't settings. They can also be given in the file or
 * the environment. --help shows `value` after the name. Options with `mayBeEmpty` are optional and
 * have no default. Options with `isFlag` take no value on the command line, and yes or no
 * elsewhere.
 */
export const nodeOptions = [
  {
    name: 'id',
    value: 'ID',
    doc: "required: this member's permanent name; 1-64 characters from A-Z a-z 0-9 . _ -",
  },
  {
    name: 'data-dir',
    value: 'DIR',
    doc: 'required: the data directory; each node needs its own',
  },
  {
    name: 'client-listen',
    value: 'HOST:PORT',
    doc: 'port for Redis clients (default: 127.0.0.1:7001)',
  },
  {
    name: 'peer-listen',
    value: 'HOST:PORT',
    doc: 'Raft port (default: client port + 10000)',
  },
  {
    name: 'http-listen',
    value: 'HOST:PORT|off',
    doc: 'HTTP port (default: client port + 1000)',
  },
  {
    name: 'client-advertise',
    value: 'HOST:PORT',
    doc: 'address advertised to clients (default: the listen address)',
  },
  {
    name: 'client-tls-advertise',
    value: 'HOST:PORT',
    doc: 'address advertised to TLS clients (default: client-advertise with tls-port)',
  },
  {
    name: 'peer-advertise',
    value: 'HOST:PORT',
    doc: 'address advertised to other nodes (default: the listen address)',
  },
  {
    name: 'http-advertise',
    value: 'HOST:PORT',
    doc: 'address advertised to HTTP clients (default: the listen address)',
  },
  {
    name: 'initial-cluster',
    value: 'ID=HOST:PEERPORT,...',
    doc: 'all members of a new cluster, including this node',
    mayBeEmpty: true,
  },
  {
    name: 'join',
    value: 'HOST:PEERPORT,...',
    doc: 'join a running cluster through any of its members',
    mayBeEmpty: true,
  },
  {
    name: 'spare',
    value: 'yes|no',
    doc: 'with --join: keep a copy of the data without voting, ready to replace a lost member',
    isFlag: true,
    mayBeEmpty: true,
  },
  {
    name: 'learner',
    value: 'yes|no',
    doc: 'with --join: keep a copy of the data without voting, to serve reads in a remote region',
    isFlag: true,
    mayBeEmpty: true,
  },
  {
    name: 'from-setup',
    value: 'yes|no',
    doc: 'written by setup; an empty node then only founds a cluster if setup permits it',
    isFlag: true,
    mayBeEmpty: true,
  },
  {
    name: 'zone',
    value: 'NAME',
    doc: "the node's rack, zone or region",
    mayBeEmpty: true,
  },
  {
    name: 'location',
    value: 'LAT,LON',
    doc: "the node's latitude and longitude, in degrees",
    mayBeEmpty: true,
  },
] as const;
type NodeOption = (typeof nodeOptions)[number]['name'];

export const defaultClientPort = 7001;
/**
 * Offsets from the client port to the peer port, as for the Redis cluster bus, and to the HTTP
 * port.
 */
export const peerPortOffset = 10_000;
export const httpPortOffset = 1000;

/**
 * `given` is ordered by precedence, highest first, and `machine` lists this machine's addresses.
 * Throws TgError BAD_CONFIG.
 */
export function nodeConfig(given: readonly Given[], machine: readonly string[] = []): NodeConfig {
  const option = (name: NodeOption) => given.find((candidate) => candidate.name === name);
  const id = required(option('id'), '--id');
  checkId(id);
  const dataDir = required(option('data-dir'), '--data-dir').value;
  const isOption = (name: string) => nodeOptions.some((each) => each.name === name);
  const members = membership(option, id.value);
  const self = members.initialCluster.find((member) => member.id === id.value);
  const named = self === undefined ? null : readHostPort(self.peerAddress);
  const settings = new Settings(given.filter(({ name }) => !isOption(name)));
  const nodeAddresses = addresses(option, named, machine, settings.number('tls-port'));
  const isAlone = members.initialCluster.length === 1 && named !== null && isAnyHost(named.host);
  // The address 0.0.0.0 is replaced, because members that are added later must be able to connect.
  const initialCluster = isAlone
    ? [{ id: id.value, peerAddress: formatHostPort(nodeAddresses.peerAdvertise) }]
    : members.initialCluster;
  return Object.freeze({
    id: id.value,
    dataDir: path.resolve(dataDir),
    ...nodeAddresses,
    ...members,
    initialCluster,
    ...withoutVote(option, members.initialCluster.length > 0),
    isFromSetup: isYes(option('from-setup')),
    zone: parseZone(option('zone')),
    location: parseLocation(option('location')),
    settings,
  });
}

type Options = (name: NodeOption) => Given | undefined;

function required(given: Given | undefined, flag: string): Given {
  if (given !== undefined && given.value !== '') return given;
  throw new TgError('BAD_CONFIG', `${flag} is required; see 'start --help'`);
}

function checkId({ value, from }: Given): void {
  if (!/^[A-Za-z0-9._-]{1,64}$/.test(value)) {
    throw badConfig(from, `id must be 1-64 characters from A-Z a-z 0-9 . _ -, not '${value}'`);
  }
}

/**
 * Returns the addresses to listen on and to advertise. `named` is this node's address in
 * --initial-cluster, if it has one.
 */
function addresses(
  option: Options,
  named: HostPort | null,
  machine: readonly string[],
  tlsPort: number,
) {
  const client = clientAddress(option('client-listen'), tlsPort);
  const peer = hostPort(option('peer-listen'), () => shifted(client, peerPortOffset, 'peer'));
  const http = optionalHostPort(option('http-listen'), () =>
    shifted(client, httpPortOffset, 'http'),
  );
  if (peer.port === client.port && peer.host === client.host) {
    throw badConfig(option('peer-listen')!.from, 'peers and clients need different ports');
  }
  const advertised = advertisedAddresses({
    client: hostPort(option('client-advertise'), () => client),
    peer: hostPort(option('peer-advertise'), () => peer),
    http: http === null ? null : hostPort(option('http-advertise'), () => http),
    named,
    machine,
  });
  const notes = [...advertised.notes, ...portNotes(client, peer, named)];
  const httpIsAsked = option('http-listen') !== undefined;
  const clientTlsListen = tlsPort === 0 ? null : { host: client.host, port: tlsPort };
  const listens = { clientListen: client, clientTlsListen, peerListen: peer, httpListen: http };
  const tls = tlsAddresses(
    option('client-tls-advertise'),
    advertised.clientAdvertise,
    client,
    tlsPort,
  );
  return { ...listens, httpIsAsked, ...advertised, ...tls, notes };
}

/** Port 0 means that clients can only connect to `tls-port`, like `port 0` in Redis. */
function clientAddress(given: Given | undefined, tlsPort: number): HostPort {
  if (given === undefined) return { host: '127.0.0.1', port: defaultClientPort };
  const isTlsOnly = tlsPort > 0 && /:0+$/.test(given.value);
  return parseHostPort(
    isTlsOnly ? { ...given, value: given.value.replace(/0+$/, String(tlsPort)) } : given,
  );
}

/** Returns the addresses to advertise to plaintext and TLS clients. */
function tlsAddresses(
  given: Given | undefined,
  plain: HostPort,
  listen: HostPort,
  tlsPort: number,
): Pick<NodeConfig, 'clientAdvertise' | 'clientTlsAdvertise'> {
  if (tlsPort === 0) {
    if (given === undefined) return { clientAdvertise: plain, clientTlsAdvertise: null };
    throw badConfig(given.from, 'client-tls-advertise needs tls-port');
  }
  const isTlsOnly = listen.port === tlsPort;
  const otherwise = isTlsOnly ? plain : { host: plain.host, port: tlsPort };
  const clientTlsAdvertise = hostPort(given, () => otherwise);
  return { clientAdvertise: isTlsOnly ? clientTlsAdvertise : plain, clientTlsAdvertise };
}

/**
 * Warns about the most frequent error in --initial-cluster, a client port in place of the peer
 * port. The other members would wait for this node forever.
 */
function portNotes(client: HostPort, peer: HostPort, named: HostPort | null): readonly Note[] {
  if (named?.port !== client.port) return [];
  const text =
    `initial-cluster lists this node's client port, ${client.port}: use its peer port, ` +
    `${peer.port}`;
  return [{ level: 'warn', text }];
}

/** Throws TgError BAD_CONFIG. */
export function parseHostPort(given: Given): HostPort {
  const parsed = readHostPort(given.value);
  if (parsed !== null) return parsed;
  throw badAddress(given, `${given.name} must be HOST:PORT`);
}

function badAddress({ from, value }: Given, rule: string, address = value): TgError {
  return badConfig(from, `${rule}, not '${value}'${hostPortProblem(address)}`);
}

function hostPort(given: Given | undefined, otherwise: () => HostPort): HostPort {
  return given === undefined ? otherwise() : parseHostPort(given);
}

function optionalHostPort(given: Given | undefined, otherwise: () => HostPort): HostPort | null {
  return /^(off|no|false)$/i.test(given?.value ?? '') ? null : hostPort(given, otherwise);
}

function shifted({ host, port }: HostPort, by: number, kind: string): HostPort {
  if (port + by > 65535) {
    throw badConfig(
      'client-listen',
      `port ${port} is too high to derive --${kind}-listen: set it explicitly`,
    );
  }
  return { host, port: port + by };
}

function membership(option: Options, id: string) {
  const initialCluster = parseCluster(option('initial-cluster'), id);
  const join = parseJoin(option('join'));
  if (initialCluster.length > 0 && join.length > 0) {
    throw badConfig(option('join')!.from, 'only one of join and initial-cluster can be given');
  }
  return { initialCluster, join };
}

function parseCluster(given: Given | undefined, ownId: string): readonly InitialMember[] {
  if (given === undefined || given.value === '') return [];
  const members = listOf(given.value).map((value) => parseMember({ ...given, value }));
  const distinct = (values: readonly string[]) => new Set(values).size === values.length;
  if (!distinct(members.map(({ id }) => id))) {
    throw badConfig(given.from, 'initial-cluster lists a node twice');
  }
  if (!distinct(members.map(({ peerAddress }) => peerAddress))) {
    throw badConfig(given.from, 'initial-cluster lists an address twice');
  }
  if (!members.some(({ id }) => id === ownId)) {
    throw badConfig(given.from, `initial-cluster does not include this node, ${ownId}`);
  }
  return Object.freeze(members);
}

/** Splits a list at its commas. Spaces after commas are allowed. */
export function listOf(text: string): readonly string[] {
  return text.split(',').map((part) => part.trim());
}

/** Throws TgError BAD_CONFIG. */
export function parseMember(given: Given): InitialMember {
  const part = given.value;
  const at = part.indexOf('=');
  const id = part.slice(0, at);
  const peerAddress = part.slice(at + 1);
  const rule = `${given.name} must be in the form ID=HOST:PEERPORT`;
  if (at < 1) throw badConfig(given.from, `${rule}, not '${part}'`);
  if (readHostPort(peerAddress) === null) throw badAddress(given, rule, peerAddress);
  checkId({ ...given, value: id });
  return { id, peerAddress };
}

function parseJoin(given: Given | undefined): readonly string[] {
  if (given === undefined || given.value === '') return [];
  const seeds = listOf(given.value);
  const wrong = seeds.find((address) => readHostPort(address) === null);
  if (wrong === undefined) return Object.freeze(seeds);
  throw badAddress({ ...given, value: wrong }, 'join must be in the form HOST:PEERPORT');
}

function withoutVote(
  option: Options,
  isFirstMember: boolean,
): Pick<NodeConfig, 'isSpare' | 'isLearner'> {
  const isSpare = isChosen(option('spare'), isFirstMember);
  const isLearner = isChosen(option('learner'), isFirstMember);
  if (isSpare && isLearner) {
    throw badConfig(option('learner')!.from, 'only one of spare and learner can be given');
  }
  return { isSpare, isLearner };
}

/** Parses `spare` or `learner`, neither of which an initial member can be. */
function isChosen(given: Given | undefined, isFirstMember: boolean): boolean {
  if (given === undefined || !isYes(given)) return false;
  if (!isFirstMember) return true;
  const { name, from } = given;
  throw badConfig(from, `an initial member cannot be a ${name}: use join, not initial-cluster`);
}

function isYes(given: Given | undefined): boolean {
  if (given === undefined || /^(no|off|false|)$/i.test(given.value)) return false;
  if (/^(yes|on|true)$/i.test(given.value)) return true;
  throw badConfig(given.from, `${given.name} must be yes or no, not '${given.value}'`);
}

function parseZone(given: Given | undefined): string | null {
  if (given === undefined || given.value === '') return null;
  if (/^[\w.:/-]{1,64}$/.test(given.value)) return given.value;
  throw badConfig(
    given.from,
    `zone must be 1-64 characters from A-Z a-z 0-9 . _ : / -, not '${given.value}'`,
  );
}

function parseLocation(given: Given | undefined): string | null {
  if (given === undefined || given.value === '') return null;
  const degrees = '(-?\\d+(?:\\.\\d+)?)';
  const match = new RegExp(`^${degrees},\\s*${degrees}$`).exec(given.value.trim());
  // The fallbacks are out of range, so text that doesn't match fails the check below.
  const latitude = Number(match?.[1] ?? 91);
  const longitude = Number(match?.[2] ?? 181);
  if (Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180) return `${latitude},${longitude}`;
  throw badConfig(given.from, `location must be LAT,LON in degrees, not '${given.value}'`);
}
