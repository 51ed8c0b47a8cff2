import { once } from 'node:events';
import { connect } from 'node:net';

/** Opens a connection and closes it again. Rejects if nothing is listening yet. */
export async function probePort(host: string, port: number): Promise<void> {
  const socket = connect(port, host);
  await once(socket, 'connect').finally(() => socket.destroy());
}
