/** Clients for Go, in a process of their own. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Deployment } from './deployment.js';
import type { ClientKind } from './fleet.js';
import { type Address, startClient } from './process-client.js';

/** It lies beside the source, also for the compiled form of this file. */
export const goProgram = fileURLToPath(new URL('go/target/clients', import.meta.url)).replace(
  `${path.sep}dist${path.sep}`,
  path.sep,
);
export const hasGo = existsSync(goProgram);
if (!hasGo) {
  console.log(
    'Tests with clients for Go are skipped. To run them: go build -C test/clients/go -o target/',
  );
}

export const startGo = (name: string, addresses: readonly Address[], env = {}) =>
  startClient(goProgram, 'go/main.go', name, addresses, env);

const mayFail = /EOF$|connection re(set|fused)|broken pipe|i\/o timeout|use of closed/;

export const goKinds = ({ addresses, env }: Deployment): readonly ClientKind[] =>
  ['go-redis Client', 'go-redis ClusterClient', 'rueidis'].map((name) => ({
    name,
    connect: () => startGo(name, addresses, env),
    mayFail,
  }));
