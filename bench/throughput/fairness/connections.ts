/** Connections that barely look at their replies, so that the servers set the pace. */
import { once } from 'node:events';
import net from 'node:net';
import { encodeWords } from '../../lib/load/loads.js';

export type Words = readonly string[];

export const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

const marker = 'end of the pipeline';
const ending = `${marker}\r\n`;

export class Connection {
  receivedBytes = 0;
  onData: (chunk: Buffer) => void = () => {};

  constructor(readonly socket: net.Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.receivedBytes += chunk.length;
      this.onData(chunk);
    });
  }

  /** Resolves when all commands are answered. It rejects if the first one fails. */
  run(commands: readonly Words[]): Promise<void> {
    const { socket } = this;
    socket.write(Buffer.concat([...commands, ['PING', marker]].map(encodeWords)));
    return new Promise((resolve, reject) => {
      const fail = () => reject(new Error(`the connection closed during ${commands[0]?.[0]}`));
      let tail = '';
      socket.once('close', fail);
      this.onData = (chunk) => {
        if (tail === '' && chunk.toString('latin1', 0, 1) === '-') reject(new Error(String(chunk)));
        tail = (tail + chunk.subarray(-ending.length).toString('latin1')).slice(-ending.length);
        if (tail !== ending) return;
        socket.off('close', fail);
        this.onData = () => {};
        resolve();
      };
    });
  }
}

/** Opens connections, and closes all of them at the end of a measurement. */
export class Connections {
  private readonly sockets: net.Socket[] = [];

  async open(port: number): Promise<Connection> {
    const socket = net.connect({ host: '127.0.0.1', port, noDelay: true });
    this.sockets.push(socket);
    await once(socket, 'connect');
    // A broken connection shows as a failed pipeline, or as missing messages.
    socket.on('error', () => socket.destroy());
    return new Connection(socket);
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
  }
}
