/**
 * A program with a stock client that knows one address. `write` sets numbered keys until the file
 * `stop` exists, and prints their number. `check N` prints how many of them have their value. Any
 * command that fails ends it with an error.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const [mode, verb, count] = process.argv.slice(2);
const { HOST: host = '', PASSWORD: password = '', CA: ca } = process.env;
const address = { host, port: 7001 };
const tls = ca ? { ca: readFileSync(ca) } : undefined;
const login = { password, ...(tls && { tls }) };

function connect(): Redis | Cluster {
  if (mode === 'plain') return new Redis({ ...address, ...login });
  if (mode === 'cluster') {
    // Certificates have names, which ioredis would replace with addresses.
    return new Cluster([address], {
      redisOptions: login,
      dnsLookup: (name, done) => done(null, name),
    });
  }
  return new Redis({
    ...login,
    sentinels: [address],
    name: 'tgcache',
    sentinelPassword: password,
    ...(tls && { sentinelTLS: tls, enableTLSForSentinelMode: true }),
  });
}

const client = connect();
let keys = 0;
if (verb === 'write') {
  for (; !existsSync('stop'); await sleep(10)) {
    await client.set(`key:${keys}`, keys);
    if (++keys === 100) writeFileSync('writing', '');
  }
} else {
  const reads = Array.from({ length: Number(count) }, (_, at) => client.get(`key:${at}`));
  keys = (await Promise.all(reads)).filter((value, at) => value === String(at)).length;
}
console.log(keys);
client.disconnect();
