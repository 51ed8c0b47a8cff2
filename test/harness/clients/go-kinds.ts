/** Clients for Go, in a process of their own. */
import { goProgram, needs } from '../processes/tools.js';
import type { Deployment } from './deployment.js';
import type { ClientKind } from './fleet.js';
import { type Address, startClient } from './process-client.js';

export function startGo(name: string, addresses: readonly Address[], env = {}) {
  needs('go-program');
  return startClient(goProgram, 'go/main.go', name, addresses, env);
}

/** The last is what go-redis says instead of connecting, once the map shows a leader as failed. */
const mayFail =
  /EOF$|connection re(set|fused)|broken pipe|i\/o timeout|use of closed|master \S+ db:0> is fail$/;

export const goKinds = ({ addresses, env }: Deployment): readonly ClientKind[] =>
  ['go-redis Client', 'go-redis ClusterClient', 'rueidis'].map((name) => ({
    name,
    connect: () => startGo(name, addresses, env),
    mayFail,
  }));
