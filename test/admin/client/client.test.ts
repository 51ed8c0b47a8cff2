/** How commands ask nodes, with servers that give fixed answers. */
import { once } from 'node:events';
import net from 'node:net';
import { describe, expect, it } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { parseInfo } from '../../../src/admin/client/info.js';
import { askLeader } from '../../../src/admin/client/leader-client.js';
import {
  clusterStatus,
  isReady,
  leaderOf,
  type NodeStatus,
  statusOfMembers,
} from '../../../src/admin/client/status.js';
import { down, follower, leader } from './statuses.js';

describe('status', () => {
  it('shows the leader of the highest term, and is ready when all nodes follow it', () => {
    const old: NodeStatus = { ...leader, node: 'n1', term: 2, leader: 'n1' };
    expect(leaderOf([old, leader])?.node).toBe('n2');
    expect(isReady([old, leader])).toBe(false);
    expect(isReady([follower, leader])).toBe(true);
    expect(isReady([follower, leader, down])).toBe(false);
    expect(isReady([follower, leader, { ...down, role: 'removed' }])).toBe(true);
    expect(isReady([{ ...follower, lag: 5000 }, leader])).toBe(false);
    expect(isReady([down])).toBe(false);
  });

  it('a node that accepts connections but never answers delays it for a limited time', async () => {
    const server = net.createServer(() => {});
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const endpoint = { id: 'n1', address: { host: '127.0.0.1', port }, http: null, process: null };
    const [status] = await clusterStatus([endpoint], { password: '' });
    expect(status!.role).toBe('no answer');
    server.close();
  });

  it.each([false, true])('sends READONLY only if the cluster is hidden: %s', async (isHidden) => {
    let gotReadonly = false;
    const serve = (socket: net.Socket) => {
      let shows = !isHidden;
      socket.on('data', (chunk) => {
        for (const [name] of String(chunk).matchAll(/READONLY|CLUSTER|INFO|TGCACHE/g)) {
          if (name === 'READONLY') gotReadonly = shows = true;
          if (name !== 'CLUSTER') socket.write('+OK\r\n');
          else if (shows) socket.write(`+id 127.0.0.1:${ports[1]}@1 master\r\n`);
          else socket.write('-ERR This instance has cluster support disabled\r\n');
        }
      });
    };
    const servers = [net.createServer(serve), net.createServer(serve)];
    for (const server of servers) await once(server.listen(0, '127.0.0.1'), 'listening');
    const ports = servers.map((server) => (server.address() as net.AddressInfo).port);
    const found = await statusOfMembers([{ host: '127.0.0.1', port: ports[0]! }], { password: '' });
    for (const server of servers) server.close();
    expect(found.map(({ address }) => address)).toEqual(ports.map((port) => `127.0.0.1:${port}`));
    expect(gotReadonly).toBe(isHidden);
  });

  it("doesn't count the connection that listed the members as a client", async () => {
    let clients = 0;
    const server = net.createServer({ allowHalfOpen: true }, (socket) => {
      clients++;
      socket.on('data', (chunk) => {
        for (const [name] of String(chunk).matchAll(/CLUSTER|INFO/g)) {
          socket.write(name === 'INFO' ? `+connected_clients:${clients}\r\n` : '+\r\n');
        }
      });
      // A busy node may answer a new connection before it closes an old one.
      const close = () => {
        clients--;
        socket.destroy();
      };
      socket.on('end', () => setTimeout(close, 100));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as net.AddressInfo;
    const found = await statusOfMembers([{ host: '127.0.0.1', port }], { password: '' });
    server.close();
    expect(found).toMatchObject([{ clients: 1 }]);
  });
});

describe('the client', () => {
  it('sends the password first and returns replies and errors in order', async () => {
    const heard: string[] = [];
    const server = net.createServer((socket) => {
      socket.on('data', (chunk) => {
        heard.push(chunk.toString());
        socket.write('+PONG\r\n+OK\r\n$4\r\na:1\n\r\n-ERR no\r\n');
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const replies = await ask({
      address: { host: '127.0.0.1', port },
      password: 'pass',
      commands: [['INFO'], ['NO', 'é']],
      timeoutMs: 30_000,
    });
    expect(replies).toEqual(['a:1\n', expect.objectContaining({ message: 'ERR no' })]);
    expect(heard.join('')).toBe(
      '*1\r\n$4\r\nPING\r\n*2\r\n$4\r\nAUTH\r\n$4\r\npass\r\n' +
        '*1\r\n$4\r\nINFO\r\n*2\r\n$2\r\nNO\r\n$2\r\né\r\n',
    );
    server.close();
  });

  it('reports a wrong password, not a missing one', async () => {
    const heard: string[] = [];
    const server = net.createServer((socket) => {
      socket.on('data', (chunk) => {
        heard.push(chunk.toString());
        const noLogin = '-NOAUTH Authentication required.\r\n';
        socket.write(`${noLogin}-WRONGPASS no\r\n${noLogin}`);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const login = { user: 'ann', password: 'x' };
    const question = { ...login, commands: [['INFO']], timeoutMs: 30_000 };
    const replies = await ask({ ...question, address: { host: '127.0.0.1', port } });
    expect(replies).toEqual([expect.objectContaining({ message: 'WRONGPASS no' })]);
    expect(heard.join('')).toContain('*3\r\n$4\r\nAUTH\r\n$3\r\nann\r\n$1\r\nx\r\n');
    server.close();
  });

  it('reports that a node has not loaded its users, not that a password is missing', async () => {
    const noLogin = '-NOAUTH Authentication required.\r\n';
    const server = net.createServer((socket) =>
      socket.once('data', () => socket.write(`${noLogin}-LOADING wait\r\n${noLogin}`)),
    );
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const question = { user: 'ann', password: 'x', commands: [['INFO']], timeoutMs: 30_000 };
    const replies = await ask({ ...question, address: { host: '127.0.0.1', port } });
    expect(replies).toEqual([expect.objectContaining({ message: 'LOADING wait' })]);
    server.close();
  });

  it('follows MOVED to an IPv6 address without brackets', async () => {
    const listen = (host: string, answer: () => string) => {
      const server = net.createServer((socket) => socket.on('data', () => socket.write(answer())));
      return new Promise<{ server: net.Server; port: number }>((resolve) => {
        server.listen(0, host, () =>
          resolve({ server, port: (server.address() as net.AddressInfo).port }),
        );
      });
    };
    // This IPv6 address works on machines without an IPv6 network too.
    const leader = await listen('127.0.0.1', () => '+here\r\n');
    const follower = await listen(
      '127.0.0.1',
      () => `-MOVED 0 ::ffff:127.0.0.1:${leader.port}\r\n`,
    );
    const addresses = [{ host: '127.0.0.1', port: follower.port }];
    const question = { addresses, password: '', command: ['TGCACHE'], withinMs: 30_000 };
    expect(await askLeader(question)).toBe('here');
    for (const { server } of [leader, follower]) server.close();
  });

  it('reads the fields of INFO', () => {
    const fields = parseInfo('# Raft\r\nnode_id:n1\r\nleader_id:\r\ndb0:keys=1,expires=0\r\n');
    expect([...fields]).toEqual([
      ['node_id', 'n1'],
      ['leader_id', ''],
      ['db0', 'keys=1,expires=0'],
    ]);
  });
});
