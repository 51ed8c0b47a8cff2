/**
 * Encodes the hello, the first message of each side on a connection between peers. It contains the
 * identity of the node, its cluster and the purpose of the connection. Anyone who can reach the
 * port can send it, so each field is checked. Only the configuration uses a general decoder.
 *
 * The layout is: magic, protocol version u16, purpose u8, sequence u32, and the fields of
 * PeerHello. Magic and version keep their position in all future versions, so that a mismatch gives
 * a clear error.
 *
 * Newer fields are appended to `location`, as "LAT,LON;name=value;...". Unknown names are ignored,
 * and so is everything after the last known field.
 *
 * A node that joins without a vote asks in such a field and not with `joining`, because a leader
 * that does not know the field would give it a vote.
 */
import { TgError } from '../errors.js';
import { firstLevel } from '../levels.js';
import { readHostPort } from '../net/host-port.js';
import type { PeerHello } from '../ports.js';
import type { Configuration } from '../raft/types.js';
import { ByteReader, ByteWriter, damaged } from './byte-cursor.js';
import { decodeConfiguration, encodeConfiguration } from './configuration.js';
import { Layout } from './layout.js';

/** `peer` carries messages, `snapshot` one snapshot, and `introduction` only the two hellos. */
export type HelloPurpose = 'peer' | 'snapshot' | 'introduction';

export interface ReceivedHello {
  readonly hello: PeerHello;
  readonly purpose: HelloPurpose;
  /** Increases with each newer hello of the same process, also across connections. */
  readonly sequence: number;
  /** Present if the node uses TLS with its peers. */
  readonly usesTls?: true;
}

const magic = 0x5447_5052; // TGPR
const peerProtocolVersion = 1;
const purposes: readonly HelloPurpose[] = ['peer', 'snapshot', 'introduction'];

const headBytes = 4 + 2 + 1 + 4;
type Place = Pick<
  PeerHello,
  | 'location'
  | 'level'
  | 'clusterLevel'
  | 'messageKinds'
  | 'isSpare'
  | 'joinsAsLearner'
  | 'restores'
  | 'isFilling'
  | 'isPortClosed'
  | 'clientTlsAddress'
  | 'memory'
>;
/** The values of `spare`, which is 0 or absent for other nodes. */
const [standsBy, joinsAsSpare] = [1, 2];
/**
 * These fields are followed by the length u32 of the configuration and the configuration. Its
 * length is 0 if there is none.
 */
const fields = new Layout<
  Omit<PeerHello, 'configuration' | keyof Place> & { place: string | null }
>({
  nodeId: 'text',
  clusterId: 'textOrNull',
  incarnation: 'text',
  peerAddress: 'text',
  clientAddress: 'text',
  httpAddress: 'textOrNull',
  zone: 'textOrNull',
  place: 'textOrNull',
  leaseMs: 'u32',
  configurationIndex: 'integer',
  joining: 'flag',
});

export function encodeHello({ hello, purpose, sequence, usesTls }: ReceivedHello): Uint8Array {
  const configuration =
    hello.configuration === null ? new Uint8Array(0) : encodeConfiguration(hello.configuration);
  const joining = hello.joining && !hello.isSpare && !hello.joinsAsLearner;
  const said = { ...hello, joining, place: placeOf(hello, usesTls === true) };
  const writer = new ByteWriter(headBytes + fields.bytes(said) + 4 + configuration.length);
  writer.u32(magic);
  writer.u16(peerProtocolVersion);
  writer.u8(purposes.indexOf(purpose));
  writer.u32(sequence);
  fields.put(writer, said);
  writer.u32(configuration.length);
  writer.raw(configuration);
  return writer.since(0);
}

function placeOf(hello: Place & Pick<PeerHello, 'joining'>, usesTls: boolean): string {
  const { location, level, clusterLevel, messageKinds, isSpare, joining } = hello;
  const numbers = `level=${level};cluster=${clusterLevel};kinds=${messageKinds}`;
  const spare = isSpare ? `;spare=${joining ? joinsAsSpare : standsBy}` : '';
  const learner = hello.joinsAsLearner ? ';learner=1' : '';
  const restores = hello.restores ? ';restores=1' : '';
  const filling = hello.isFilling ? ';filling=1' : '';
  const closed = hello.isPortClosed ? ';closed=1' : '';
  const tls = hello.clientTlsAddress === undefined ? '' : `;tls=${hello.clientTlsAddress}`;
  const peerTls = usesTls ? ';peertls=1' : '';
  const flags = `${spare}${learner}${restores}${filling}${closed}${tls}${peerTls}`;
  return `${location ?? ''};${numbers}${flags}${memoryOf(hello)}`;
}

function memoryOf({ memory }: Place): string {
  if (memory === undefined) return '';
  const { limitBytes, isSet, ioProcesses, hardBytes, heapBytes } = memory;
  const hard = hardBytes === undefined ? '' : `;hard=${hardBytes}`;
  const heap = heapBytes === undefined ? '' : `;heap=${heapBytes}`;
  return `;memory=${limitBytes};memoryset=${Number(isSet)};io=${ioProcesses}${hard}${heap}`;
}

interface Notes extends Place {
  readonly joinsAsSpare: boolean;
  readonly usesTls: boolean;
}

function readPlace(text: string | null): Notes {
  const [location, ...notes] = (text ?? '').split(';');
  const said = new Map(notes.map((note) => [note.split('=')[0], note.split('=')[1]]));
  const numberOf = (name: string, least: number) => {
    const number = Number(said.get(name) ?? least);
    return Number.isSafeInteger(number) && number >= least ? number : damaged(`a ${name}`);
  };
  const tls = said.get('tls');
  if (tls !== undefined && readHostPort(tls) === null) damaged('an address for TLS');
  const memory = {
    limitBytes: numberOf('memory', 0),
    isSet: numberOf('memoryset', 0) > 0,
    ioProcesses: numberOf('io', 0),
    ...(said.has('hard') ? { hardBytes: numberOf('hard', 1) } : {}),
    ...(said.has('heap') ? { heapBytes: numberOf('heap', 1) } : {}),
  };
  return {
    location: location === '' ? null : location!,
    level: numberOf('level', firstLevel),
    clusterLevel: numberOf('cluster', firstLevel),
    messageKinds: numberOf('kinds', 0),
    isSpare: numberOf('spare', 0) > 0,
    joinsAsSpare: numberOf('spare', 0) === joinsAsSpare,
    usesTls: numberOf('peertls', 0) > 0,
    ...(numberOf('learner', 0) > 0 ? { joinsAsLearner: true } : {}),
    ...(numberOf('restores', 0) > 0 ? { restores: true } : {}),
    ...(numberOf('filling', 0) > 0 ? { isFilling: true } : {}),
    ...(numberOf('closed', 0) > 0 ? { isPortClosed: true } : {}),
    ...(tls === undefined ? {} : { clientTlsAddress: tls }),
    ...(memory.limitBytes > 0 ? { memory } : {}),
  };
}

/** @throws TgError PROTOCOL with a message that the other side can log. */
export function decodeHello(bytes: Uint8Array): ReceivedHello {
  const reader = new ByteReader(bytes);
  if (reader.u32() !== magic) throw new TgError('PROTOCOL', 'not a tgcache peer');
  const version = reader.u16();
  if (version !== peerProtocolVersion) {
    throw new TgError(
      'PROTOCOL',
      `peer protocol version ${version}, this node speaks ${peerProtocolVersion}`,
    );
  }
  const purpose = purposes[reader.u8()] ?? damaged('an unknown purpose');
  const sequence = reader.u32();
  const { place, ...own } = fields.take(reader, {});
  const configuration = takeConfiguration(reader.view(reader.u32()));
  const { joinsAsSpare: asSpare, usesTls, ...notes } = readPlace(place);
  const joining = own.joining || asSpare || notes.joinsAsLearner === true;
  const hello: PeerHello = { ...own, ...notes, joining, configuration };
  if (hello.nodeId === '') damaged('an empty node id');
  return { hello, purpose, sequence, ...(usesTls ? { usesTls } : {}) };
}

function takeConfiguration(bytes: Uint8Array): Configuration | null {
  if (bytes.length === 0) return null;
  try {
    return decodeConfiguration(bytes);
  } catch (error) {
    throw new TgError('PROTOCOL', 'an unreadable configuration in a hello', { cause: error });
  }
}
