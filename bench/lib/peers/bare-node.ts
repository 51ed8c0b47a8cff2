/**
 * A process that does only what a linearizable read needs. `follower PORT` returns what it
 * receives. `leader PORT FOLLOWER FOLLOWER` answers each request of a client with a value, once a
 * follower has returned a number that was sent after the request. The requests of one event loop
 * iteration share a number. Started by bare.ts.
 */
import net from 'node:net';

const [role, port, ...followers] = process.argv.slice(2);
const host = '127.0.0.1';
const value = Buffer.from(`$100\r\n${'x'.repeat(100)}\r\n`);
const numberBytes = 4;

function listen(receive: (socket: net.Socket, bytes: Buffer) => void): void {
  const accept = (socket: net.Socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', (bytes: Buffer) => receive(socket, bytes));
  };
  net.createServer({ noDelay: true }, accept).listen(Number(port), host);
}

class Leader {
  private waiting: net.Socket[] = [];
  private readonly rounds: { readonly number: number; readonly clients: net.Socket[] }[] = [];
  private newest = 0;
  private readonly followers: readonly net.Socket[];

  constructor(ports: readonly string[]) {
    this.followers = ports.map((to) => this.connect(Number(to)));
  }

  private connect(to: number): net.Socket {
    const socket = net.connect({ host, port: to, noDelay: true });
    return socket.on('data', (bytes: Buffer) =>
      this.answered(bytes.readUInt32LE(bytes.length - numberBytes)),
    );
  }

  asked(client: net.Socket): void {
    this.waiting.push(client);
    if (this.waiting.length === 1) setImmediate(() => this.begin());
  }

  private begin(): void {
    const number = ++this.newest;
    this.rounds.push({ number, clients: this.waiting });
    this.waiting = [];
    const bytes = Buffer.allocUnsafe(numberBytes);
    bytes.writeUInt32LE(number);
    for (const follower of this.followers) follower.write(bytes);
  }

  private answered(number: number): void {
    while ((this.rounds[0]?.number ?? Number.POSITIVE_INFINITY) <= number) {
      for (const client of this.rounds.shift()!.clients) client.write(value);
    }
  }
}

if (role === 'follower') listen((socket, bytes) => socket.write(bytes));
else {
  const leader = new Leader(followers);
  listen((socket) => leader.asked(socket));
}
