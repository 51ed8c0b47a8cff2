// Answers the probes in place of a stopped node: the pod is alive, and not ready.
const { TLS, TGCACHE_HTTP_LISTEN } = process.env;
const read = (name) => (TLS ? require('node:fs').readFileSync(`/tls/tls.${name}`) : undefined);
const answer = ({ url }, response) => response.writeHead(url === '/livez' ? 200 : 503).end();
const host = TGCACHE_HTTP_LISTEN.replace(/\[::]|\[|]|:8001/g, '') || undefined;
require(TLS ? 'node:https' : 'node:http')
  .createServer({ cert: read('crt'), key: read('key') }, answer)
  .listen(8001, host, () => console.log('The node is stopped for maintenance'));
process.on('SIGTERM', () => process.exit());
