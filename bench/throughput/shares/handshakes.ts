/**
 * The part of `npm run bench -- shares --io-processes N` that measures how much processor time the
 * thread of a node needs for a new connection with TLS and a client certificate. Each connection
 * makes a full handshake, sends a PING and is closed. The shares are not limited.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import { type LoadResult, loadResult, Recorder, watchCpu } from '../../lib/load/load-result.js';
import { type Files, temporaryCertificates } from '../../lib/peers/certificates.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { type Report, tableHead, tableRow } from '../../lib/results/report.js';

const scenario = 'new TLS connections with a certificate';
const warmUpConnections = 400;
const measuredConnections = 1000;
const concurrentConnections = 8;
/** The maximum that the project aims at with I/O processes. */
const aimMs = 0.4;

export async function benchHandshakes(
  { ioProcesses, only }: { readonly ioProcesses: number; readonly only: string },
  report: Report,
): Promise<void> {
  if (!scenario.includes(only)) return;
  const files = await temporaryCertificates();
  console.log(tableHead(scenario));
  for (const count of [ioProcesses, 0]) {
    const result = await measure(files, count);
    const row = { scenario, peer: `tgcache, io-processes ${count}`, result };
    report.rows.push(row);
    console.log(tableRow(row));
    const ms = result.cpuSecondsPerMillion / 1000;
    const wanted = count === 0 ? '' : ` (aim ${aimMs}${ms <= aimMs ? '' : ', missed'})`;
    console.log(`  CPU of the node's thread for each: ${ms.toFixed(2)} ms${wanted}`);
  }
}

/** The processor time in the result is only that of the thread of the node. */
async function measure({ ca, cert, key }: Files, ioProcesses: number): Promise<LoadResult> {
  const files = [`tls-cert-file=${cert}`, `tls-key-file=${key}`, `tls-ca-cert-file=${ca}`];
  const set = [...files, 'tls-auth-clients=yes', `io-processes=${ioProcesses}`];
  const cluster = await startCluster({ name: 'tgcache', size: 1, set, withTls: true });
  try {
    const { tlsPort, runner } = cluster.nodes[0]!;
    // The certificate of a node is valid for clients too.
    const pem = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
    const context = createSecureContext(pem);
    const recorder = new Recorder();
    await connectMany(tlsPort, context, warmUpConnections, recorder);
    recorder.start();
    const before = threadSeconds(runner.pid);
    const cpuUse = watchCpu([]);
    await connectMany(tlsPort, context, measuredConnections, recorder);
    return loadResult([recorder.stop()], {
      ...cpuUse(),
      peer: [threadSeconds(runner.pid) - before],
    });
  } finally {
    await cluster.stop();
  }
}

async function connectMany(
  port: number,
  secureContext: SecureContext,
  count: number,
  recorder: Recorder,
): Promise<void> {
  let left = count;
  const run = async () => {
    while (left-- > 0) {
      const begunMs = performance.now();
      const socket = connect({ host: '127.0.0.1', port, secureContext });
      socket.write('PING\r\n');
      const [reply] = await once(socket, 'data');
      if (String(reply) !== '+PONG\r\n') throw new Error(`PING was answered with ${reply}`);
      recorder.record(performance.now() - begunMs, 1);
      await once(socket.end(), 'close');
    }
  };
  await Promise.all(Array.from({ length: concurrentConnections }, run));
}

/** Returns the processor time of the main thread of a process, from Linux' /proc. */
function threadSeconds(pid: number): number {
  const [ns] = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1').split(' ');
  return Number(ns) / 1e9;
}
