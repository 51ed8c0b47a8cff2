/** Three Node.js processes that do only what a linearizable read needs (bare-node.ts). */

import { fileURLToPath } from 'node:url';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import { Runner } from '../../../test/harness/processes/shared/runner.js';
import { ask, type Peer, until } from './peer.js';

const program = fileURLToPath(new URL('./bare-node.js', import.meta.url));

export async function startBare(name: string): Promise<Peer> {
  const [port, ...followers] = [await freePort(), await freePort(), await freePort()];
  const start = (...args: readonly (string | number)[]) => {
    const runner = new Runner(() => [process.execPath, program, ...args.map(String)]);
    runner.start();
    return runner;
  };
  const runners = followers.map((to) => start('follower', to));
  // A follower returns what it gets.
  for (const to of followers) await until('a bare process', () => ask(to, 'PING'));
  runners.unshift(start('leader', port!, ...followers));
  await until('a bare process', () => ask(port!, 'PING', 2));
  return {
    name,
    ports: [port!],
    pids: () => runners.map(({ pid }) => pid),
    stop: async () => {
      await Promise.all(runners.map((runner) => runner.remove()));
    },
  };
}
