/**
 * An address that leads to a node that is ready, as a load balancer has it. Some libraries end
 * their workers when an address refuses connections.
 */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

interface Address {
  readonly host: string;
  readonly port: number;
  /** The port for PING in plain text. The default is `port`. */
  readonly checkPort?: number;
}

/** Connections go to the first of `nodes` that answers PING. Returns HOST:PORT. */
export async function startProxy(nodes: readonly Address[]): Promise<string> {
  const server = createServer((client) => {
    client.on('error', () => client.destroy());
    join(client, nodes);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  server.unref();
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function join(client: Socket, [first, ...others]: readonly Address[]): void {
  if (first === undefined) return void client.destroy();
  const { host, port, checkPort = port } = first;
  const check = connect(checkPort, host);
  check.once('error', () => join(client, others));
  check.write('PING\r\n');
  check.once('data', (pong) => {
    check.destroy();
    // The node is still loading its data.
    if (String(pong) !== '+PONG\r\n') return join(client, others);
    const node = connect(port, host);
    for (const [one, other] of [
      [client, node],
      [node, client],
    ] as const) {
      one.on('error', () => other.destroy());
      one.on('close', () => other.destroy());
      one.pipe(other);
    }
  });
}
