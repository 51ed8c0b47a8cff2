/** What scenarios import. README.md explains it. */
export { Client, encode, helloEnd, type Value } from './client.js';
export { Cluster, placeCluster, startCluster, startNode } from './cluster.js';
export type { Answer, Sent } from './http.js';
export { dial, now, pass, scenario, until, waitFor, wireMs } from './scenario.js';
export type { ScenarioNode } from './scenario-node.js';
export type { Given, TestNode } from './test-node.js';
