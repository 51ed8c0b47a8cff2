import { readFileSync } from 'node:fs';
import { createClient, createCluster, createSentinel } from 'redis';

const { HOST: host, PASSWORD: password, CA_FILE, MODE } = process.env;
const socket = { tls: true, ca: readFileSync(CA_FILE), reconnectStrategy: false };
const options = { password, socket };
const url = `rediss://${host}:7001`;
const client = {
  standalone: () => createClient({ url, ...options }),
  sentinel: () =>
    createSentinel({
      name: 'tgcache',
      sentinelRootNodes: [{ host, port: 7001 }],
      nodeClientOptions: options,
      sentinelClientOptions: options,
    }),
  cluster: () => createCluster({ rootNodes: [{ url }], defaults: options }),
}[MODE]();
await client.connect();
console.log(await client.incr('count'));
await client.close();
