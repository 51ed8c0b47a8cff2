/**
 * A client needs no socket: any source of commands can implement a link, and the server treats it
 * like any other client. PlainLink is a minimal implementation.
 */
import { beforeEach, expect, it } from 'vitest';
import type { Args } from '../../../src/resp/args.js';
import type { ClientLink } from '../../../src/server/clients/client-link.js';
import type { Server } from '../../../src/server/server.js';
import { type ScenarioNode, startCluster, startNode, until } from '../../harness/scenario/index.js';
import { cutOff } from '../../harness/scenario/situations.js';
import { argsOf } from '../../statemachine/words.js';

class PlainLink implements ClientLink {
  readonly client;
  readonly takesLate = false;
  readonly hasInputRoom = false;
  readonly inputBytes = 0;
  readonly inputBufferBytes = 0;
  readonly unsentBytes = 0;
  isOpen = true;
  replies = '';
  private readonly commands: Args[] = [];

  constructor(server: Server) {
    this.client = server.connections.admit(this, { remoteAddress: '192.0.2.7', remotePort: 80 });
  }

  /** The arguments of one command, separated by spaces. */
  give(command: string): void {
    this.commands.push(argsOf(...command.split(' ')));
    this.next();
  }

  async ask(command: string): Promise<string> {
    this.give(command);
    await until(() => this.replies !== '');
    return this.take();
  }

  take(): string {
    const { replies } = this;
    this.replies = '';
    return replies;
  }

  next(): void {
    while (this.client.isReady) {
      const args = this.commands.shift();
      if (args === undefined) return;
      this.client.run(args);
    }
  }

  send(): void {
    this.replies += Buffer.concat(this.client.output.takeParts()).toString('latin1');
  }

  end(): void {
    this.client.close();
  }

  close(): void {
    this.isOpen = false;
  }
}

let node: ScenarioNode;
let link: PlainLink;

beforeEach(async () => {
  node = await startNode();
  link = new PlainLink(node.server);
});

it('writes, reads and is refused', async () => {
  expect(await link.ask('SET k v')).toBe('+OK\r\n');
  expect(await link.ask('GET k')).toBe('$1\r\nv\r\n');
  expect(await link.ask('GET')).toMatch(/^-ERR wrong number of arguments/);
  expect(await link.ask('ACL SETUSER reader on nopass ~* +get')).toBe('+OK\r\n');
  expect(await link.ask('AUTH reader any')).toBe('+OK\r\n');
  expect(await link.ask('SET k w')).toMatch(/^-NOPERM/);
});

it('waits for a leader, and so do all later commands', async () => {
  const cluster = await startCluster();
  node = cluster.node('n3');
  link = new PlainLink(node.server);
  await cutOff(cluster, node);
  for (const command of ['INCR n', 'ECHO a', 'INCR n']) link.give(command);
  expect(link.client.stall).toBe('wait');
  cluster.heal();
  await until(() => link.replies.endsWith(':2\r\n'));
  expect(link.take()).toBe(':1\r\n$1\r\na\r\n:2\r\n');
});

it('runs a transaction', async () => {
  for (const command of ['WATCH n', 'MULTI', 'INCR n', 'PING', 'EXEC']) link.give(command);
  await until(() => link.replies.endsWith('+PONG\r\n'));
  expect(link.take()).toBe('+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n+PONG\r\n');
});

it('subscribes, is listed and is killed like any other client', async () => {
  expect(await link.ask('SUBSCRIBE news')).toBe('*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n');
  const other = await node.connect();
  expect(await other.ask('PUBLISH news hello\r\n', 4)).toBe(':1\r\n');
  await until(() => link.replies !== '');
  expect(link.take()).toBe('*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n');
  other.send('CLIENT LIST TYPE pubsub\r\n');
  await other.until(() => other.received.endsWith('\n\r\n'));
  expect(other.received).toMatch(/ addr=192\.0\.2\.7:80 .* cmd=subscribe /);
  other.received = '';
  expect(await other.ask('CLIENT KILL 192.0.2.7:80\r\n', 5)).toBe('+OK\r\n');
  expect([link.isOpen, node.server.clients.size]).toEqual([false, 1]);
  other.close();
});
