/** Turns a connection away with a message that explains why. */
import type { Socket } from 'node:net';

/** `text` must be formatted for the port's protocol. If it is empty, the socket is just closed. */
export function refuse(socket: Socket, text: string | Uint8Array): void {
  if (text.length === 0) {
    socket.destroy();
    return;
  }
  socket.on('error', () => socket.destroy());
  socket.write(text);
  // If input were left unread, the kernel would reset the connection before the text arrives.
  socket.resume();
  socket.destroySoon();
}

/** Formats a reason for Redis clients. */
export function respRefusal(reason: string): string {
  return `-ERR ${reason}\r\n`;
}
