/**
 * The wire format that multiplexes all clients' data over one socket between a node and an I/O
 * process. Each frame has a header of three little-endian 32-bit numbers, followed by its data:
 *
 *   id       identifies the connection
 *   size     the length of the data, or one of `signals` if there is no data
 *   count    to the node: bytes sent to the client since the connection's previous frame
 *            from the node: additional bytes that the process may read (its credit)
 */
import type { Socket } from 'node:net';
import { netLimits } from '../limits.js';
import { writeNow } from '../write-now.js';

/** Values of the `size` field that carry a control signal instead of a length. */
export const signals = {
  /** The client sends no more data, or the node has no more for it. */
  end: 0xffff_fff0,
  /** Close the connection when everything is sent. */
  closeWhenSent: 0xffff_fff1,
  /** The connection is closed. */
  closed: 0xffff_fff2,
  /** The connection has failed, for example because the client has reset it. */
  failed: 0xffff_fff3,
  /** Gives the process credit to read more from the client. */
  read: 0xffff_fff4,
  /** Reports how much was sent. From the node, it asks for that report as soon as possible. */
  sent: 0xffff_fff6,
} as const;

const headerBytes = 12;

/**
 * Collects frames, and writes them with one system call. Here and in FrameReceiver, the parameter
 * `sent` is the header's `count` field, so it holds the credit in frames from the node.
 */
export class FrameWriter {
  private readonly buffer = Buffer.allocUnsafeSlow(netLimits.ioFramesBytes);
  private used = 0;
  private isScheduled = false;
  private readonly flushScheduled = () => {
    this.isScheduled = false;
    this.flush();
  };

  /** `schedule` decides when a partly filled buffer is flushed. */
  constructor(
    private readonly socket: Socket,
    private readonly schedule: (flush: () => void) => void,
  ) {}

  data(id: number, bytes: Uint8Array, sent = 0): void {
    this.header(id, bytes.length, sent);
    let at = 0;
    for (;;) {
      const end = Math.min(bytes.length, at + this.buffer.length - this.used);
      this.buffer.set(
        at === 0 && end === bytes.length ? bytes : bytes.subarray(at, end),
        this.used,
      );
      this.used += end - at;
      if (end === bytes.length) return;
      at = end;
      this.flush();
    }
  }

  signal(id: number, signal: number, sent = 0): void {
    this.header(id, signal, sent);
  }

  private header(id: number, size: number, sent: number): void {
    if (this.used + headerBytes > this.buffer.length) this.flush();
    const { buffer, used } = this;
    buffer.writeUInt32LE(id, used);
    buffer.writeUInt32LE(size, used + 4);
    buffer.writeUInt32LE(sent, used + 8);
    this.used = used + headerBytes;
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.schedule(this.flushScheduled);
  }

  private flush(): void {
    const { socket, used } = this;
    if (used === 0) return;
    this.used = 0;
    const frames = this.buffer.subarray(0, used);
    const sent = writeNow(socket, [frames]);
    // The buffer is filled again while the socket waits, so the socket gets a copy.
    if (sent < used) socket.write(Buffer.from(frames.subarray(sent)));
    if (socket.writableLength > netLimits.ioOutputBytesMax) socket.destroy();
  }
}

export interface FrameReceiver {
  /** Called for each header. `size` is a length or a signal. */
  begin(id: number, size: number, sent: number): void;
  /** Called with the current frame's data. The bytes are only valid until this returns. */
  data(bytes: Buffer): void;
}

export class FrameReader {
  /** Number of bytes that are missing from the data of the current frame. */
  private missing = 0;
  /** A header of which only the beginning has arrived. */
  private readonly cut = Buffer.alloc(headerBytes);
  private cutBytes = 0;

  constructor(private readonly receiver: FrameReceiver) {}

  read(bytes: Buffer): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.missing > 0) {
        const end = Math.min(bytes.length, at + this.missing);
        this.missing -= end - at;
        this.receiver.data(bytes.subarray(at, end));
        at = end;
      } else if (this.cutBytes === 0 && bytes.length - at >= headerBytes) {
        this.begin(bytes, at);
        at += headerBytes;
      } else {
        const copied = bytes.copy(this.cut, this.cutBytes, at, at + headerBytes - this.cutBytes);
        at += copied;
        this.cutBytes += copied;
        if (this.cutBytes < headerBytes) return;
        this.cutBytes = 0;
        this.begin(this.cut, 0);
      }
    }
  }

  private begin(header: Buffer, at: number): void {
    const size = header.readUInt32LE(at + 4);
    if (size < signals.end) this.missing = size;
    this.receiver.begin(header.readUInt32LE(at), size, header.readUInt32LE(at + 8));
  }
}
