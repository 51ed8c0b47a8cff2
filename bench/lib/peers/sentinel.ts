/** A Redis primary with two replicas, watched by three Sentinels. */

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import { Links } from '../../../test/harness/processes/shared/links.js';
import type { RedisServer } from '../../../test/harness/processes/shared/redis-server.js';
import { Relay } from '../../../test/harness/processes/shared/relay.js';
import { makeTemporaryDir } from '../../../test/harness/processes/shared/runner.js';
import { ask, until } from './peer.js';
import { startReplicas, startServer } from './redis.js';

export interface SentinelOptions {
  readonly masterName: string;
  /** The flags of the three servers. */
  readonly flags: readonly string[];
  /** The time without an answer after which the primary counts as down. */
  readonly timeoutMs: number;
  /** Whether replicas and Sentinels reach the primary through a relay, which `cutOff` cuts. */
  readonly relayed: boolean;
}

export interface SentinelGroup {
  readonly primary: RedisServer;
  /** The port by which the Sentinels know the primary. */
  readonly monitoredPort: number;
  readonly sentinelPorts: readonly number[];
  cutOff(): void;
  stop(): Promise<void>;
}

export async function startWithSentinels(options: SentinelOptions): Promise<SentinelGroup> {
  const { masterName, timeoutMs, relayed } = options;
  // By default a primary waits five seconds for further replicas.
  const flags = [...options.flags, '--repl-diskless-sync-delay', '0'];
  const primary = await startServer(flags);
  const links = new Links(new Prng());
  const port = relayed ? await freePort() : primary.port;
  const relay = relayed ? await Relay.start(links, 'primary', primary.port, port, 'others') : null;
  const replicas = await startReplicas(port, flags);
  const lines = [
    `sentinel monitor ${masterName} 127.0.0.1 ${port} 2`,
    `sentinel down-after-milliseconds ${masterName} ${timeoutMs}`,
    // After a split vote the Sentinels wait twice as long, by default six minutes.
    `sentinel failover-timeout ${masterName} ${3 * timeoutMs}`,
  ];
  const sentinels: RedisServer[] = [];
  const dir = makeTemporaryDir();
  while (sentinels.length < 3) {
    const file = path.join(dir, `sentinel-${sentinels.length}.conf`);
    writeFileSync(file, `${lines.join('\n')}\n`);
    sentinels.push(await startServer([file, '--sentinel']));
  }
  for (const sentinel of sentinels) {
    await until('the Sentinels to find all servers', async () => {
      const info = await ask(sentinel.port, 'INFO sentinel');
      return /status=ok,.*slaves=2,sentinels=3/.test(info) || null;
    });
  }
  return {
    primary,
    monitoredPort: port,
    sentinelPorts: sentinels.map((sentinel) => sentinel.port),
    cutOff: () => links.cutBoth('primary', 'others'),
    stop: async () => {
      await Promise.all([primary, ...replicas, ...sentinels].map(({ runner }) => runner.remove()));
      await relay?.close();
    },
  };
}
