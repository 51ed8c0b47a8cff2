/**
 * A process that does only what a replicated, synced SET needs. It has no election, no rights, no
 * TTL and no eviction. Its arguments are `PARTS PORT` for a follower, and `PARTS PORT FOLLOWER
 * FOLLOWER` for the leader. PARTS names the real parts that replace the bare ones.
 */
import net from 'node:net';
import { crc32 } from 'node:zlib';
import { intoBuffer, ReadBuffer, type Receive } from '../../src/net/read-into.js';
import { bareCommands, bareLog, headBytes } from './bare-parts.js';

const [parts = '', port, ...followers] = process.argv.slice(2);
const real = parts === '' ? null : await import('./real-parts.js');
const layout = (['files', 'leveldb'] as const).find((name) => parts.includes(name));
const commands = real?.realCommands() ?? bareCommands();
const log = real && layout ? await real.realLog(layout) : bareLog();

const host = '127.0.0.1';
const entriesInFlightMax = 3;
const input = new ReadBuffer(2 ** 20);
const ok = '+OK\r\n';
const replies = Buffer.from(ok.repeat(2 ** 16));

function listen(serve: (socket: net.Socket) => Receive): void {
  const accept = (accepted: net.Socket) => {
    const socket = intoBuffer(accepted, input, (bytes) => receive(bytes), { allowHalfOpen: false });
    const receive = serve(socket.on('error', () => socket.destroy()));
  };
  net.createServer({ pauseOnConnect: true, noDelay: true }, accept).listen(Number(port), host);
}

/** Answers with the number of entries that it has written, and applies those of the time before. */
function follow(socket: net.Socket): Receive {
  let rest: Buffer | null = null;
  let written = 0;
  let unapplied: Buffer[] = [];
  return (bytes) => {
    const data: Buffer = rest === null ? Buffer.from(bytes) : Buffer.concat([rest, bytes]);
    const entries: Buffer[] = [];
    let at = 0;
    while (at + headBytes <= data.length && at + data.readUInt32LE(at) <= data.length) {
      const entry = data.subarray(at, at + data.readUInt32LE(at));
      if (crc32(entry.subarray(headBytes)) !== entry.readUInt32LE(4)) throw new Error('checksum');
      entries.push(entry);
      at += entry.length;
    }
    rest = at < data.length ? data.subarray(at) : null;
    if (at === 0) return;
    log(data.subarray(0, at), true, () => {
      const answer = Buffer.allocUnsafe(4);
      written += entries.length;
      answer.writeUInt32LE(written);
      socket.write(answer);
      for (const entry of unapplied) commands.apply(entry);
      unapplied = entries;
    });
  };
}

type Waiting = readonly [client: net.Socket, commands: number];

class Leader {
  private waiting: Waiting[] = [];
  private readonly inFlight: { readonly entry: Buffer; readonly clients: Waiting[] }[] = [];
  private committed = 0;
  private isScheduled = false;
  private readonly written: [number, number, number] = [0, 0, 0];
  private readonly sockets = followers.map((to, nth) => {
    const receive: Receive = (bytes) => this.wrote(nth + 1, bytes.readUInt32LE(bytes.length - 4));
    return net.connect({ host, port: Number(to), noDelay: true, onread: input.onread(receive) });
  });

  serve(client: net.Socket): Receive {
    const parse = commands.parser();
    return (bytes) => {
      const count = parse(bytes);
      if (count > 0) this.waiting.push([client, count]);
      this.schedule();
    };
  }

  private schedule(): void {
    if (this.isScheduled || this.waiting.length === 0) return;
    if (this.inFlight.length >= entriesInFlightMax) return;
    this.isScheduled = true;
    setImmediate(() => this.propose());
  }

  private propose(): void {
    this.isScheduled = false;
    const entry = commands.takeEntry();
    entry.writeUInt32LE(entry.length);
    entry.writeUInt32LE(crc32(entry.subarray(headBytes)), 4);
    const index = this.committed + this.inFlight.push({ entry, clients: this.waiting });
    this.waiting = [];
    for (const socket of this.sockets) socket.write(entry);
    log(entry, false, () => this.wrote(0, index));
  }

  private wrote(node: number, index: number): void {
    this.written[node] = Math.max(this.written[node]!, index);
    const [a, b, c] = this.written;
    const majority = Math.max(Math.min(a, b), Math.min(Math.max(a, b), c));
    for (; this.committed < majority; this.committed++) {
      const { entry, clients } = this.inFlight.shift()!;
      commands.apply(entry);
      for (const [client, count] of clients) client.write(replies.subarray(0, ok.length * count));
    }
    this.schedule();
  }
}

if (followers.length === 0) listen(follow);
else {
  const leader = new Leader();
  listen((client) => leader.serve(client));
}
