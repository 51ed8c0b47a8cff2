/**
 * A program that stands in for scheduler, kubelet, DNS and kube-proxy in a sandbox. It runs the
 * pods of a real API server as processes, each with a loopback address of its own. In the namespace
 * `ipv6` these are of IPv6.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pod, Service } from 'kubernetes-types/core/v1.js';
import { type Api, RunningPod } from './running-pod.js';

const api: Api = async (path, method = 'GET', body = undefined) => {
  const response = await fetch(`${process.argv[2]}/api/v1/${path}`, {
    method,
    headers: {
      authorization: `Bearer ${process.env.API_TOKEN}`,
      'content-type': `application/${method === 'PATCH' ? 'merge-patch+json' : 'json'}`,
    },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
  return JSON.parse(text);
};

const pods = new Map<string, RunningPod>();
const addresses = new Map<string, string>();
const services = new Set<string>();

/**
 * Returns the address of a name. The pods of its namespace also resolve the short name. The file
 * `hosts` is for clients of other namespaces, and has only the full one.
 */
function addressOf(name: string, namespace: string): string {
  const full = `${name}.${namespace}.svc.cluster.local`;
  if (!addresses.has(full)) {
    const isIpv6 = namespace === 'ipv6';
    const address = `${isIpv6 ? 'fd00::' : '127.1.0.'}${addresses.size + 1}`;
    if (isIpv6) execFileSync('ip', ['address', 'add', address, 'dev', 'lo', 'nodad']);
    addresses.set(full, address);
    appendFileSync('hosts', `${address} ${full}\n`);
    appendFileSync(`hosts-${namespace}`, `${address} ${full} ${name}\n`);
  }
  return addresses.get(full)!;
}

/** Passes each connection to the next ready pod. */
function serve({ metadata, spec }: Service): void {
  if (spec!.clusterIP === 'None' || spec!.selector === undefined) return;
  const address = addressOf(metadata!.name!, metadata!.namespace!);
  if (services.has(address)) return;
  services.add(address);
  const isEndpoint = ({ pod, isReady }: RunningPod) =>
    isReady &&
    pod.metadata!.namespace === metadata!.namespace &&
    Object.entries(spec!.selector!).every(([key, value]) => pod.metadata!.labels?.[key] === value);
  let connections = 0;
  for (const { port } of spec!.ports!) {
    createServer({ noDelay: true }, (client) => {
      const ready = [...pods.values()].filter(isEndpoint);
      if (ready.length === 0) return void client.resetAndDestroy();
      const node = connect(port, ready[connections++ % ready.length]!.address).setNoDelay();
      client.on('error', () => node.destroy()).pipe(node);
      node.on('error', () => client.destroy()).pipe(client);
    }).listen(port, address);
  }
}

function follow(pod: Pod): void {
  const { uid, name, namespace, deletionTimestamp } = pod.metadata!;
  if (deletionTimestamp !== undefined) pods.get(uid!)?.stop();
  else if (!pods.has(uid!)) {
    const address = addressOf(`${name}.${pod.spec!.subdomain ?? 'pod'}`, namespace!);
    const running = new RunningPod(api, pod, address);
    pods.set(uid!, running);
    running.run().catch((error) => console.error(name, error));
  }
}

mkdirSync('logs');
for (; ; await sleep(250)) {
  for (const service of (await api<{ items: Service[] }>('services')).items) serve(service);
  for (const pod of (await api<{ items: Pod[] }>('pods')).items) follow(pod);
}
