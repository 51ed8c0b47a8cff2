/** Stock clients with TLS and client certificates. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { needs } from '../processes/tools.js';
import type { ClientKind, StockClient } from './fleet.js';
import { ioredisCluster, ioredisPlain, ioredisSentinel } from './ioredis-kinds.js';
import { nodeRedisCluster, nodeRedisPlain } from './node-redis-kinds.js';
import { redisPyCluster, redisPyPlain, redisPyWithTls } from './redis-py-kinds.js';

/** Paths of PEM files. */
export interface ClientFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

interface TlsPorts {
  readonly files: ClientFiles;
  /** The TLS port of the node with this plain port. */
  readonly portOf: (plainPort: number) => number;
  readonly httpsPortOf: (plainPort: number) => number;
}

const run = promisify(execFile);
/** Programs that start for each command would otherwise take all of the CPU. */
const programPauseMs = 100;

/** Reads the files for each connection, so that renewed ones are used. */
function pemTexts({ ca, cert, key }: ClientFiles) {
  const [caText, certText, keyText] = [ca, cert, key].map((file) => readFileSync(file));
  return { ca: caText!, cert: certText!, key: keyText! };
}

function ioredisClient(client: Redis | Cluster): StockClient {
  client.on('error', () => {});
  return {
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => client.disconnect(),
  };
}

function ioredisKinds({ files, portOf }: TlsPorts): readonly ClientKind[] {
  const tls = pemTexts(files);
  const at = (plain: { host: string; port: number }) => ({ ...plain, port: portOf(plain.port) });
  return [
    {
      ...ioredisPlain,
      connect: (_cluster, port) =>
        ioredisClient(new Redis({ host: '127.0.0.1', port: portOf(port), tls })),
    },
    {
      ...ioredisCluster,
      connect: ({ addresses }) =>
        ioredisClient(new Cluster(addresses.map(at), { redisOptions: { tls } })),
    },
    {
      ...ioredisSentinel,
      connect: ({ addresses }) => {
        const secure = { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
        const sentinels = addresses.map(at);
        return ioredisClient(new Redis({ sentinels, name: 'tgcache', ...secure }));
      },
    },
  ];
}

function nodeRedisKinds({ files, portOf }: TlsPorts): readonly ClientKind[] {
  const socket = { tls: true, ...pemTexts(files) } as const;
  const urlOf = (port: number) => `rediss://127.0.0.1:${portOf(port)}`;
  const commands = (client: {
    set(key: string, value: string): Promise<unknown>;
    get(key: string): Promise<unknown>;
    destroy(): unknown;
  }): StockClient => ({
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => client.destroy(),
  });
  return [
    {
      ...nodeRedisPlain,
      connect: async (_cluster, port) => {
        const client = createClient({ url: urlOf(port), socket });
        client.on('error', () => {});
        await client.connect();
        return commands(client);
      },
    },
    {
      ...nodeRedisCluster,
      connect: async ({ addresses }) => {
        const rootNodes = addresses.map(({ port }) => ({ url: urlOf(port) }));
        const client = createCluster({ rootNodes, defaults: { socket } });
        client.on('error', () => {});
        await client.connect();
        return commands(client);
      },
    },
  ];
}

function redisPyKinds({ files, portOf }: TlsPorts): readonly ClientKind[] {
  const tls = {
    ssl: true,
    ssl_ca_certs: files.ca,
    ssl_certfile: files.cert,
    ssl_keyfile: files.key,
  };
  const at = (port: number) => ({ host: '127.0.0.1', port: portOf(port) });
  return [
    { ...redisPyPlain, connect: (_cluster, port) => redisPyWithTls('plain', [at(port)], tls) },
    {
      ...redisPyCluster,
      connect: ({ addresses }) =>
        redisPyWithTls(
          'cluster',
          addresses.map(({ port }) => at(port)),
          tls,
        ),
    },
  ];
}

/** Each command is a program that connects, so it notices everything that happens to the node. */
function programKinds({ files, portOf, httpsPortOf }: TlsPorts): readonly ClientKind[] {
  const { ca, cert, key: keyFile } = files;
  const start = async (program: string, words: readonly string[]) => {
    await sleep(programPauseMs);
    const { stdout } = await run(program, words, { timeout: 20_000 });
    const text = stdout.trim();
    if (/^[A-Z]+ /.test(text)) throw new Error(text);
    return text;
  };
  const redisCli = (port: number) => (words: readonly string[]) => {
    const secure = ['--tls', '--cacert', ca, '--cert', cert, '--key', keyFile];
    return start('redis-cli', ['-p', String(portOf(port)), ...secure, ...words]);
  };
  const curl = (...words: string[]) => {
    const secure = ['--cacert', ca, '--cert', cert, '--key', keyFile];
    return start('curl', ['-sS', '--fail-with-body', '--max-time', '15', ...secure, ...words]);
  };
  const urlOf = (port: number, key: string) =>
    `https://127.0.0.1:${httpsPortOf(port)}/v1/keys/${encodeURIComponent(key)}`;
  return [
    {
      name: 'redis-cli',
      connect: (_cluster, port) => ({
        set: (key, value) => redisCli(port)(['SET', key, value]),
        get: (key) => redisCli(port)(['GET', key]),
        close: () => {},
      }),
      mayFail: /Could not connect to Redis|Connection reset|Server closed the connection/,
    },
    {
      name: 'curl',
      connect: (_cluster, port) => ({
        set: (key, value) => curl('-X', 'PUT', '-d', value, urlOf(port, key)),
        get: (key) => curl(urlOf(port, key)),
        close: () => {},
      }),
      mayFail: /curl: \((7|22|35|52|55|56)\)/,
    },
  ];
}

export function kindsWithTls(ports: TlsPorts): ClientKind[] {
  needs('redis-cli', 'curl');
  const kinds = [
    ...ioredisKinds(ports),
    ...nodeRedisKinds(ports),
    ...redisPyKinds(ports),
    ...programKinds(ports),
  ];
  return kinds.map((kind) => ({ ...kind, name: `${kind.name} with TLS` }));
}
