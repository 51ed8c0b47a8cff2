import { readFileSync } from 'node:fs';
import { Cluster, Redis } from 'ioredis';

const { HOST: host, PASSWORD: password, CA_FILE, MODE } = process.env;
const tls = { ca: readFileSync(CA_FILE) };
const node = { host, port: 7001 };
const sentinel = { name: 'tgcache', sentinelPassword: password, enableTLSForSentinelMode: true };
const client = {
  standalone: () => new Redis({ ...node, password, tls, retryStrategy: null }),
  sentinel: () => new Redis({ sentinels: [node], ...sentinel, password, tls, sentinelTLS: tls }),
  cluster: () => new Cluster([node], { redisOptions: { password, tls } }),
}[MODE]();
console.log(await client.incr('count'));
client.disconnect();
