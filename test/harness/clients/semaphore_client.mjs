/**
 * A semaphore of redis-semaphore, driven by a test: one JSON array a line in, one JSON object a
 * line out. ["ACQUIRE"] waits until one of the few places is free, ["RELEASE"] gives it back.
 *
 * Arguments: the number of places, and the addresses of the nodes.
 */
import { createInterface } from 'node:readline';
import { Cluster } from 'ioredis';
import { Semaphore } from 'redis-semaphore';

const [, , places, ...nodes] = process.argv;
const addresses = nodes.map((node) => {
  const [host, port] = node.split(':');
  return { host, port: Number(port) };
});
const client = new Cluster(addresses, { retryDelayOnFailover: 10 });
client.on('error', () => {});
const options = { lockTimeout: 10_000, acquireTimeout: 30_000, retryInterval: 5 };
let semaphore = null;

async function carryOut(name) {
  if (name === 'RELEASE') return semaphore.release();
  semaphore = new Semaphore(client, 'jobs', Number(places), options);
  return semaphore.acquire();
}

for await (const line of createInterface(process.stdin)) {
  let answer = { reply: 'OK' };
  try {
    await carryOut(...JSON.parse(line));
  } catch (error) {
    answer = { error: `${error.name}: ${error.message}` };
  }
  console.log(JSON.stringify(answer));
}
client.disconnect();
