/**
 * Encodes the hello, which is the first message that each side sends on a peer connection. It gives
 * the node's identity, its cluster and the connection's purpose. Anyone who can reach the port can
 * send one, so every field is validated, and only the configuration goes through a general-purpose
 * decoder.
 *
 * The layout is: magic u32, protocol version u16, purpose u8, sequence u32, and the fields of
 * PeerHello. The magic and the version must never move, so that a mismatch gives a clear error.
 *
 * To stay readable by older releases, newer fields are appended to the location string:
 * "LAT,LON;name=value;...". Readers ignore unknown names in it, and any bytes after the last field
 * that they know.
 *
 * A node that wants to join without a vote says so in that string instead of setting `joining`.
 * Otherwise, an older leader that doesn't understand the request would make it a voter.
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
  /**
   * Increases whenever a process changes its hello, so it also orders hellos across connections.
   */
  readonly sequence: number;
  /** Present if the node uses TLS with its peers. */
  readonly usesTls?: true;
}

const magic = 0x5447_5052; // TGPR
const peerProtocolVersion = 1;
const purposes: readonly HelloPurpose[] = ['peer', 'snapshot', 'introduction'];

const headBytes = 4 + 2 + 1 + 4;
/** The fields that are appended to the location string. */
type HelloExtensions = Pick<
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
  | 'diskId'
>;
/** The values of `spare=` for a spare node that is standing by or joining. It's 0 for others. */
const [standsBy, joinsAsSpare] = [1, 2];
/**
 * These fields are followed by the configuration's length (u32, 0 if there is none) and its bytes.
 */
const fields = new Layout<
  Omit<PeerHello, 'configuration' | keyof HelloExtensions> & { extendedLocation: string | null }
>({
  nodeId: 'text',
  clusterId: 'textOrNull',
  incarnation: 'text',
  peerAddress: 'text',
  clientAddress: 'text',
  httpAddress: 'textOrNull',
  zone: 'textOrNull',
  extendedLocation: 'textOrNull',
  leaseMs: 'u32',
  configurationIndex: 'integer',
  joining: 'flag',
});

export function encodeHello({ hello, purpose, sequence, usesTls }: ReceivedHello): Uint8Array {
  const configuration =
    hello.configuration === null ? new Uint8Array(0) : encodeConfiguration(hello.configuration);
  const joining = hello.joining && !hello.isSpare && !hello.joinsAsLearner;
  const values = { ...hello, joining, extendedLocation: encodeExtensions(hello, usesTls === true) };
  const writer = new ByteWriter(headBytes + fields.bytes(values) + 4 + configuration.length);
  writer.u32(magic);
  writer.u16(peerProtocolVersion);
  writer.u8(purposes.indexOf(purpose));
  writer.u32(sequence);
  fields.put(writer, values);
  writer.u32(configuration.length);
  writer.raw(configuration);
  return writer.since(0);
}

function encodeExtensions(
  hello: HelloExtensions & Pick<PeerHello, 'joining'>,
  usesTls: boolean,
): string {
  const { location, level, clusterLevel, messageKinds, isSpare, joining } = hello;
  const numbers = `level=${level};cluster=${clusterLevel};kinds=${messageKinds}`;
  const spare = isSpare ? `;spare=${joining ? joinsAsSpare : standsBy}` : '';
  const learner = hello.joinsAsLearner ? ';learner=1' : '';
  const restores = hello.restores ? ';restores=1' : '';
  const filling = hello.isFilling ? ';filling=1' : '';
  const closed = hello.isPortClosed ? ';closed=1' : '';
  const tls = hello.clientTlsAddress === undefined ? '' : `;tls=${hello.clientTlsAddress}`;
  const peerTls = usesTls ? ';peertls=1' : '';
  const disk = hello.diskId === undefined ? '' : `;disk=${hello.diskId}`;
  const flags = `${spare}${learner}${restores}${filling}${closed}${tls}${peerTls}${disk}`;
  return `${location ?? ''};${numbers}${flags}${memoryOf(hello)}`;
}

/** Encodes the node's memory limit. */
function memoryOf({ memory }: HelloExtensions): string {
  if (memory === undefined) return '';
  const { limitBytes, isSet, ioProcesses, hardBytes, heapBytes } = memory;
  const hard = hardBytes === undefined ? '' : `;hard=${hardBytes}`;
  const heap = heapBytes === undefined ? '' : `;heap=${heapBytes}`;
  const optional = `${hard}${heap}${memory.hasSmallReserve ? ';smallreserve=1' : ''}`;
  return `;memory=${limitBytes};memoryset=${Number(isSet)};io=${ioProcesses}${optional}`;
}

interface DecodedExtensions extends HelloExtensions {
  readonly joinsAsSpare: boolean;
  readonly usesTls: boolean;
}

function decodeExtensions(text: string | null): DecodedExtensions {
  const [location, ...notes] = (text ?? '').split(';');
  const valueByName = new Map(notes.map((note) => [note.split('=')[0], note.split('=')[1]]));
  const numberOf = (name: string, least: number) => {
    const number = Number(valueByName.get(name) ?? least);
    return Number.isSafeInteger(number) && number >= least ? number : damaged(`a ${name}`);
  };
  const diskId = valueByName.get('disk');
  const tls = valueByName.get('tls');
  if (tls !== undefined && readHostPort(tls) === null) damaged('an address for TLS');
  const memory = {
    limitBytes: numberOf('memory', 0),
    isSet: numberOf('memoryset', 0) > 0,
    ioProcesses: numberOf('io', 0),
    ...(valueByName.has('hard') ? { hardBytes: numberOf('hard', 1) } : {}),
    ...(valueByName.has('heap') ? { heapBytes: numberOf('heap', 1) } : {}),
    ...(numberOf('smallreserve', 0) > 0 ? { hasSmallReserve: true } : {}),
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
    ...(diskId === undefined ? {} : { diskId }),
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
  const { extendedLocation, ...fixedFields } = fields.take(reader, {});
  const configuration = takeConfiguration(reader.view(reader.u32()));
  const { joinsAsSpare: asSpare, usesTls, ...notes } = decodeExtensions(extendedLocation);
  const joining = fixedFields.joining || asSpare || notes.joinsAsLearner === true;
  const hello: PeerHello = { ...fixedFields, ...notes, joining, configuration };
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
