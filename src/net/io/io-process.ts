/**
 * The program that an I/O process runs. It moves bytes between client connections and its node,
 * without interpreting them, and exits when the node does.
 */
import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { limits } from '../../limits.js';
import { version } from '../../version.js';
import { netLimits } from '../limits.js';
import { ReadBuffer } from '../read-into.js';
import type { ClientCertificates } from '../tls/server-tls.js';
import { writeNow } from '../write-now.js';
import { FrameReader, FrameWriter, signals } from './frames.js';
import { factsOf, IoTls } from './io-tls.js';
import {
  type Alive,
  aliveIntervalMs,
  busyIntervalMs,
  type MessageToProcess,
  type Refused,
  type Warning,
} from './messages.js';

Buffer.poolSize = limits.bufferPoolBytes;

const connections = new Map<number, Connection>();
/** Connections that are paused because the channel to the node is backed up. */
const waiting = new Set<Connection>();
/** Connections that have not completed the TLS handshake. */
const starting = new Map<number, Socket>();
const clientBuffer = new ReadBuffer(limits.clientReadBytes);

let uncollectedBytes = 0;
/** True if a client has sent or received data since the last heartbeat. */
let isBusy = false;

/**
 * Forces a minor garbage collection every few MiB. Otherwise, V8 would let 32 MiB of copied buffers
 * pile up.
 */
function passed(bytes: number): void {
  uncollectedBytes += bytes;
  if (uncollectedBytes < netLimits.ioGarbageBytesMax) return;
  uncollectedBytes = 0;
  globalThis.gc?.({ type: 'minor' });
}

class Connection {
  /** Bytes that were sent to the client, but haven't been reported to the node yet. */
  private unreported = 0;
  /**
   * The number of reply bytes that are queued here, because the client's socket hasn't taken them.
   */
  private unsent = 0;
  /**
   * True from the node's request for a `sent` report until all `unsent` bytes have been written.
   */
  private isAsked = false;
  /** How many more bytes the node allows us to read. The last read may overshoot this. */
  private credit: number = limits.clientReadBytes;

  constructor(
    private readonly id: number,
    private readonly socket: Socket,
  ) {
    connections.set(id, this);
    socket.on('end', () => this.report(signals.end));
    socket.on('error', () => this.report(signals.failed));
    socket.on('close', () => {
      connections.delete(id);
      waiting.delete(this);
      this.report(signals.closed);
    });
  }

  received(bytes: Buffer): void {
    isBusy = true;
    frames.data(this.id, bytes, this.takeUnreported());
    passed(bytes.length);
    this.credit -= bytes.length;
    if (channel.writableLength > netLimits.ioWaitingBytesMax) waiting.add(this);
    else if (this.credit > 0) return;
    this.socket.pause();
  }

  private report(signal: number): void {
    frames.signal(this.id, signal, this.takeUnreported());
  }

  private takeUnreported(): number {
    const bytes = this.unreported;
    this.unreported = 0;
    return bytes;
  }

  write(bytes: Buffer): void {
    isBusy = true;
    const sent = writeNow(this.socket, [bytes]);
    this.sent(sent);
    if (sent === bytes.length) return;
    const rest = Buffer.from(bytes.subarray(sent));
    passed(rest.length);
    this.unsent += rest.length;
    this.socket.write(rest, (error) => {
      // A socket that is closed calls this for the bytes that it discards too.
      if (error || this.socket.destroyed) return;
      this.unsent -= rest.length;
      this.sent(rest.length);
    });
  }

  private sent(bytes: number): void {
    this.unreported += bytes;
    // To save frames, a few sent bytes get no report of their own. Their count goes to the node in
    // the header of this connection's next frame, usually with the client's next command.
    if (this.isAsked || this.unreported > netLimits.ioUnreportedBytes / 2)
      this.report(signals.sent);
    if (this.unsent === 0) this.isAsked = false;
  }

  /** Handles a control signal from the node. */
  signal(signal: number, credit: number): void {
    const { socket } = this;
    if (signal === signals.end) socket.end();
    else if (signal === signals.closeWhenSent) socket.destroySoon();
    else if (signal === signals.closed) socket.destroy();
    else if (signal === signals.sent) {
      this.isAsked = true;
      this.sent(0);
    } else {
      this.credit += credit;
      this.continue();
    }
  }

  /** Reads from the client again, unless the node wants no input. */
  continue(): void {
    if (this.credit > 0 && !waiting.has(this)) this.socket.resume();
  }
}

/** Connections that the node has closed before they arrived here. */
const closedEarly = new Set<number>();
let newestId = 0;
/** The connection that the frame being read is meant for, if it is open. */
let current: Connection | undefined;

const reader = new FrameReader({
  begin(id, size, credit) {
    current = connections.get(id);
    if (size < signals.end) return;
    if (current !== undefined) current.signal(size, credit);
    else if (starting.has(id)) starting.get(id)!.destroy();
    else if (isLater(id, newestId)) closedEarly.add(id);
  },
  data: (bytes) => current?.write(bytes),
});

/** Compares IDs with serial number arithmetic, because they wrap around at 2^32. */
function isLater(id: number, other: number): boolean {
  return ((id - other) | 0) > 0;
}

/** The Unix socket to the node, which io-processes.ts passes as file descriptor 4. */
const channel = new Socket({
  fd: 4,
  onread: new ReadBuffer(netLimits.ioFramesBytes).onread((bytes) => reader.read(bytes)),
} as object);
const frames = new FrameWriter(channel, setImmediate);
channel.on('drain', () => {
  const continuing = [...waiting];
  waiting.clear();
  for (const connection of continuing) connection.continue();
});
channel.on('error', () => process.exit());
channel.on('close', () => process.exit());

// A signal meant for the node may reach its whole process group. Ignore it, because the node still
// needs its client connections while it shuts down.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {});

const send = (message: Warning | Refused | string) => {
  // If the node has ended, this process ends too.
  process.send!(message, undefined, undefined, () => {});
};
// Otherwise, SIGUSR1 would open the Node.js debugger, and SIGUSR2 would kill this process.
for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) {
  process.on(signal, () => send({ fields: {}, text: `an I/O process is ignoring ${signal}` }));
}
const tls = new IoTls(
  { warn: (fields, text) => send({ fields, text }) },
  { refused: (reason, address) => send({ reason, address }) },
);

function open(id: number, handle: object): void {
  const onread = clientBuffer.onread((bytes) => connection.received(bytes));
  const socket = new Socket({ handle, allowHalfOpen: true, onread } as object);
  const connection: Connection = new Connection(id, socket);
}

/** Performs the TLS handshake, and then sends the node the client's certificate details. */
function secure(id: number, handle: object, clientCertificates: ClientCertificates): void {
  const raw = new Socket({ handle, pauseOnCreate: true } as object);
  starting.set(id, raw);
  raw.once('close', () => {
    if (starting.delete(id)) frames.signal(id, signals.closed);
  });
  tls.take(raw, clientCertificates, (socket) => {
    starting.delete(id);
    socket.allowHalfOpen = true;
    frames.data(id, Buffer.from(`${JSON.stringify(factsOf(socket as TLSSocket))}\n`));
    const connection = new Connection(id, socket);
    socket.on('data', (bytes: Buffer) => connection.received(bytes));
  });
}

process.on('message', (message: MessageToProcess, handle: { close(): void }) => {
  if ('credentials' in message) {
    tls.renew(message.credentials);
    return;
  }
  const { id, clientCertificates } = message;
  newestId = id;
  const isClosed = closedEarly.has(id);
  for (const early of closedEarly) if (!isLater(early, id)) closedEarly.delete(early);
  if (isClosed) handle.close();
  else if (clientCertificates === undefined) open(id, handle);
  else secure(id, handle, clientCertificates);
});
send(version);

let reportedUsage: NodeJS.CpuUsage = { user: 0, system: 0 };

/**
 * Sends heartbeats. Each waits until the last was sent, so they don't pile up if the node pauses.
 */
function reportAlive(): void {
  const { user, system } = process.cpuUsage();
  const alive: Alive = {
    cpuUsage: { user: user - reportedUsage.user, system: system - reportedUsage.system },
  };
  reportedUsage = { user, system };
  const delayMs = isBusy ? busyIntervalMs : aliveIntervalMs;
  isBusy = false;
  process.send!(alive, undefined, undefined, () => setTimeout(reportAlive, delayMs));
}
reportAlive();
