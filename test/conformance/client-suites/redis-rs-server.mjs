#!/usr/bin/env node
/**
 * Each test of redis-rs starts this program in place of redis-server. It passes all connections at
 * its `--port` to the server that is being tested.
 */
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

/** The tests take each field of INFO that ends with `_version` for a number, without a letter. */
async function* withPlainVersion(replies) {
  for await (const bytes of replies) {
    const at = bytes.indexOf('\r\nnode_version:v');
    if (at >= 0) bytes.write('\r\nnode_version:0', at);
    yield bytes;
  }
}

const words = process.argv.slice(2);
if (words[0] === '-v') console.log('Redis server v=7.4.0');
else {
  createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: 6379, noDelay: true });
    // Tests break connections on purpose.
    pipeline(client, server, withPlainVersion, client, () => server.destroy());
  }).listen(Number(words[words.indexOf('--port') + 1]), '127.0.0.1');
}
