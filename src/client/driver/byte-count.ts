/** Counts the bytes that a node-redis client receives. node-redis doesn't expose its socket. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

/** Returns the number of bytes that a connection has received, or null if that is unknown. */
export type ByteCount = () => number | null;

interface Client {
  connect(): Promise<unknown>;
  /** This method isn't public, and version 5.8 doesn't have it. */
  _getQueue?(): { readonly decoder?: { write(chunk: Buffer): unknown } };
}

const newSockets = 'net.client.socket';

/** Call it before the client connects. */
export function countBytes(client: Client): ByteCount {
  const decoder = client._getQueue?.().decoder;
  if (decoder === undefined) return watchSocket(client);
  const write = decoder.write.bind(decoder);
  let count = 0;
  decoder.write = (chunk) => {
    count += chunk.length;
    return write(chunk);
  };
  return () => count;
}

/**
 * Finds the socket that `connect` creates, through the diagnostics channel on which Node.js
 * announces new sockets. Node.js 20 doesn't announce TLS sockets, so their count stays null.
 */
function watchSocket(client: Client): ByteCount {
  let announced: { readonly socket: { readonly bytesRead: number } } | undefined;
  const onSocket = (message: unknown) => {
    announced = message as typeof announced;
  };
  const connect = client.connect.bind(client);
  client.connect = () => {
    subscribe(newSockets, onSocket);
    try {
      return connect();
    } finally {
      unsubscribe(newSockets, onSocket);
    }
  };
  return () => announced?.socket.bytesRead ?? null;
}
