/**
 * Makes the sockets of clients and peers read into a shared buffer. By default Node.js allocates 64
 * KiB for each read and cuts the buffer to the received length. That takes time and fragments the
 * memory.
 */
import { Socket } from 'node:net';
import { isEncrypted } from './tls/is-encrypted.js';

/** Receives bytes, which are only valid until the function returns. */
export type Receive = (bytes: Buffer) => void;

/** The buffer into which all sockets of one listener read, one after the other. */
export class ReadBuffer {
  private readonly buffer: Buffer;

  /** If given, `around` wraps the delivery of each read, and must call `pass`. */
  constructor(
    bytes: number,
    private readonly around: ((pass: () => void) => void) | null = null,
  ) {
    this.buffer = Buffer.allocUnsafeSlow(bytes);
  }

  /** Returns the option `onread` of node:net for an outgoing socket. */
  onread(receive: Receive) {
    const deliver = this.delivering(receive);
    const callback = (bytes: number) => {
      deliver(this.buffer.subarray(0, bytes));
      return true;
    };
    return { buffer: this.buffer, callback };
  }

  /** Applies `around`, which sockets that can't use the buffer need too. */
  delivering(receive: Receive): Receive {
    const { around } = this;
    return around === null ? receive : (bytes) => around(() => receive(bytes));
  }
}

/** The internal handle of an accepted socket. It is absent if Node.js stores it elsewhere. */
interface Accepted {
  _handle?: object | null;
}

/**
 * Returns the same connection as a socket that reads into the buffer. Node.js supports `onread`
 * only for outgoing sockets. So an accepted connection must be paused and moved to a new socket,
 * and the server no longer counts it. Encrypted connections cannot be moved.
 */
export function intoBuffer(
  accepted: Socket & Accepted,
  buffer: ReadBuffer,
  receive: Receive,
  { allowHalfOpen }: { readonly allowHalfOpen: boolean },
): Socket {
  const handle = accepted._handle;
  if (isEncrypted(accepted) || handle === undefined || handle === null)
    return readItself(accepted, buffer.delivering(receive));
  accepted._handle = null;
  accepted.destroy();
  return new Socket({ handle, allowHalfOpen, onread: buffer.onread(receive) } as object);
}

/** Reads with a new buffer for each read, which is slower but has the same result. */
function readItself(socket: Socket, receive: Receive): Socket {
  socket.on('data', receive);
  socket.resume();
  return socket;
}
