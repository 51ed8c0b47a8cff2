import { afterAll, beforeAll } from 'vitest';
import { SystemClock } from '../../src/node/time/system-clock.js';
import { TcpTransport } from '../../src/transport/tcp-transport.js';
import { type TransportWorld, transportSuite } from '../harness/conformance/transport.js';
import { NodeCertificates } from '../harness/processes/node-certificates.js';
import { until } from './peer-fixtures.js';
import { secure } from './secure.js';

let certificates: NodeCertificates;
beforeAll(async () => {
  certificates = await NodeCertificates.create('all');
});
afterAll(() => certificates.remove());

function newWorld(usesTls: boolean): TransportWorld {
  const clock = new SystemClock();
  const transports = new Map<string, TcpTransport>();
  const peerNames = 'tgcache://node/all';
  return {
    create: (nodeId) => {
      const own = { nodeId, listenHost: '127.0.0.1', listenPort: 0, clock };
      const tls = usesTls ? secure(certificates.settings('all'), { peerNames }).tls : null;
      const transport = new TcpTransport({ ...own, tls });
      transports.set(nodeId, transport);
      return transport;
    },
    addressOf: (nodeId) => `127.0.0.1:${transports.get(nodeId)!.port}`,
    until,
    settled: (promise) => promise,
    // Two nodes on one event loop: what was written is read within a few turns.
    quiet: async () => {
      for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    },
    close: async () => {
      for (const transport of transports.values()) await transport.stop();
    },
  };
}

transportSuite('TcpTransport', () => newWorld(false));
transportSuite('TcpTransport with TLS', () => newWorld(true));
