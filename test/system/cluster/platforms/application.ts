/** Returns an application's test that uses `startLocal` and the client. It prints `1 1 OK`. */
export function applicationTest(client: string, testing: string): string {
  return `
const { connect, nearCache } = require(${JSON.stringify(client)});
const { startLocal } = require(${JSON.stringify(testing)});

async function main() {
  // With TLS, startLocal also runs a command of the program.
  const cluster = await startLocal({ nodes: 3, tls: true, waitMsMax: 300_000 });
  const client = await connect({ servers: cluster.urls, socket: cluster.tls });
  const cache = nearCache(client, { prefix: 'p:' });
  const loaded = await cache.getOrLoad('k', async () => 1);
  const leader = await cluster.leader();
  await cluster.kill(leader);
  await cluster.restart(leader);
  console.log(loaded, await client.get('p:k'), await client.set('after', 'restart'));
  await cache.close();
  await client.close();
  await cluster.stop();
}
main();
`;
}
