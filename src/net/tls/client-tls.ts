/** Opens encrypted connections for dial(). */
import { isIP, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { Credentials } from './credentials.js';

/** Opens a connection with the options of node:net. */
export type Connect = (options: NetConnectOpts) => Socket;

/**
 * Returns how dial() opens connections with these options. Data that is written before the end of
 * the handshake waits, and is never sent to a server whose certificate is refused.
 */
export function connectWithTls(options: ConnectionOptions, credentials?: Credentials): Connect {
  // The module is loaded on first use, so that programs without TLS start faster.
  const { connect } = process.getBuiltinModule('node:tls');
  return (tcp) => {
    const { host = '', noDelay, keepAlive, keepAliveInitialDelay } = tcp as TcpNetConnectOpts;
    const named = isIP(host) === 0 ? { servername: host } : {};
    const socket = connect({ ...tcp, ...named, ...options } as ConnectionOptions);
    // Older versions of tls.connect(), including all of Node.js 20, drop these options.
    socket.once('connect', () => {
      if (noDelay) socket.setNoDelay();
      if (keepAlive) socket.setKeepAlive(true, keepAliveInitialDelay);
    });
    const version = credentials?.version ?? 0;
    socket.once('secureConnect', () => credentials?.guard(socket, version));
    return socket;
  };
}
